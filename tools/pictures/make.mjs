// `npm run pictures` regenerates docs/pictures from real runs of the examples. Requires the chromium package.
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { chromium } from 'playwright-core';
import { $, which } from 'zx';
import { animate } from './animate.mjs';
import { record } from './record.mjs';

const commands = [
  'lab up',
  'lab ssh node3 -- http-get 192.168.77.100',
  'lab fault power node1',
  'lab wait web --not-on node1',
  'lab ssh node3 -- http-get 192.168.77.100',
];
const size = { cols: 80, rows: 28 };

const cwd = mkdtempSync(join(tmpdir(), 'lab-pictures-'));
const env = { ...process.env, PATH: `${process.cwd()}:${process.env.PATH}`, XDG_STATE_HOME: join(cwd, 'state') };
const inProject = $({ cwd, env, stdio: 'inherit' });

async function recordFailover() {
  // The first run on a machine builds the images, which takes minutes.
  await inProject`lab up && lab destroy --yes`;
  const screens = await record(commands, { ...size, cwd, env });
  const title = 'a real run with cached images, played at double speed';
  // A progress line may briefly show a local path.
  const showsPath = (screen) =>
    [tmpdir(), homedir(), process.cwd()].some((path) => JSON.stringify(screen).includes(path));
  const svg = animate(
    screens.filter((screen) => !showsPath(screen)),
    { ...size, title, speed: 2 },
  );
  writeFileSync('docs/pictures/failover.svg', svg);
}

async function screenshotReport(report, path, height, hash = '') {
  const browser = await chromium.launch({
    executablePath: await which('chromium'),
    args: ['--host-resolver-rules=MAP * ~NOTFOUND', '--disable-quic'],
  });
  try {
    const page = await browser.newPage({ viewport: { width: 1100, height } });
    await page.goto(pathToFileURL(join(cwd, 'lab-report', report, 'report.html')).href + hash);
    await page.screenshot({ path });
  } finally {
    await browser.close();
  }
}

/** Copies an example into the project directory, runs `work`, and destroys the lab. */
async function withExample(name, work) {
  cpSync(`examples/${name}`, cwd, { recursive: true });
  try {
    await work();
  } finally {
    await inProject`lab destroy --yes`;
    rmSync(cwd, { recursive: true });
  }
}

await withExample('tutorial', async () => {
  await recordFailover();
  await inProject`lab check --only standby,crash,power`;
  await screenshotReport('check', 'docs/pictures/check.png', 711, '#verdict-2');
});

await withExample('promotable', async () => {
  await inProject`sed -i '/needed by demote/d' tally`;
  const { exitCode } = await inProject`lab test --yes`.nothrow();
  if (exitCode !== 1) throw new Error(`the broken agent must fail its test, but lab test exited with ${exitCode}`);
  await screenshotReport('moves', 'docs/pictures/test.png', 720);
});
