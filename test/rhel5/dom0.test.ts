import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { parseDom0MinimumMiB } from '../../src/drivers/hypervisors/xen-xm/xend-config.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { getCookbookFile, formatCookbookCopyCommand } from '../../src/labs/cookbook.ts';
import { listChapterSteps } from '../../src/model/step.ts';
import { createTempDirectory } from '../cli/process.ts';
import { createRedHatWorld, createRunningRedHatLab, installBaseImage } from '../simulator/red-hat/world.ts';
import { getWorldReaders } from '../simulator/world.ts';
import { createProject, minimalConfig } from './simulated-dom0.ts';
import { formatHints } from '../../src/model/hint.ts';

test('a dom0 as installed has 128 MiB free, and xend shrinks it for a new domain', async () => {
  const world = await createRedHatWorld();
  const readDom0MiB = async () => Number(/^Domain-0 +0 +(\d+)/m.exec((await world.sh('dom0', 'xm list')).stdout)?.[1]);
  const before = await readDom0MiB();
  expect((await world.sh('dom0', 'xm info')).stdout).toMatch(/^free_memory +: 128$/m);

  expect(await installBaseImage(world, 'http://server.example/rhel5')).toMatchObject({ code: 0 });

  expect(before - (await readDom0MiB())).toBe(256 + 2 - 128);
});

test('lab up says how much memory such a dom0 will lose', async () => {
  const { lab } = await createProject();

  const { code, output } = await lab('up --dry-run');

  expect(code).toBe(0);
  expect(output).toContain("dom0's memory will be reduced by 896 MiB");
});

test.each([
  ['(dom0-min-mem 0)', 'has only 128 MiB free\n'],
  ['(dom0-min-mem 7000)', 'shrinking dom0 can safely free only another 834 MiB'],
])('with %s, lab up refuses guests that do not fit', async (setting, message) => {
  const { lab, at } = await createProject(minimalConfig);
  writeFileSync(at('dom0', '/etc/xen/xend-config.sxp'), setting);

  expect(await lab('up --dry-run')).toMatchObject({ code: 1, output: expect.stringContaining(message) });
});

test.each([
  ['# (dom0-min-mem 196)\n(dom0-min-mem 256)\n', 256],
  ['( dom0-min-mem  512 )\n(dom0-min-mem 256)\n', 512],
  ['#(dom0-min-mem 256)\n', 0],
])('xend reads %j as a minimum of %i MiB', (config, minimumMiB) => {
  expect(parseDom0MinimumMiB(config)).toBe(minimumMiB);
});

test('the firewall check, which cannot run there, is reported as skipped and never as ok', async () => {
  const { lab } = await createProject();

  const [brief, full] = [await lab('up --dry-run'), await lab('up --dry-run --full')];

  expect(brief.output).toContain('the firewall on dom0 was not checked');
  expect(brief.output.match(/firewall on dom0/g)).toHaveLength(1);
  expect(full.output).toMatch(/^ {2}skipped {2}Check the firewall on dom0/m);
});

test('the command that copies the cookbook’s lab.yaml leaves out only the simulated dom0’s hostname and subnet', () => {
  const cwd = createTempDirectory();

  execFileSync('sh', ['-c', formatCookbookCopyCommand()], { cwd });

  expect(readFileSync(join(cwd, 'lab.yaml'), 'utf8')).toBe(
    readFileSync(getCookbookFile(), 'utf8')
      .replace('{ name: londesktop, node: ayanami }', '{ name: londesktop }')
      .replace(' subnet: 10.20.0.0/24,', ''),
  );
});

test('the notices about setup suggest init scripts, not systemctl', async () => {
  const setup = { files: [{ from: 'motd', to: '/etc/motd' }], run: ['sleep 600 &'] };
  const world = await createRunningRedHatLab();
  const directory = createTempDirectory();
  writeFileSync(join(directory, 'motd'), 'new');
  const lab = parseLab(JSON.stringify({ ...minimalConfig, setup }), join(directory, 'lab.yaml'));
  await world.hosts.host('molly').writeFile('/var/lib/cluster-lab/setup', Buffer.from('digest  /etc/motd\n'), 0o600);
  const step = listChapterSteps(buildRecipeChapters(lab)).find(({ id }) => id === '6.setup-molly');

  const changes = step && 'plan' in step ? await step.plan(getWorldReaders(world.hosts, 'molly')) : [];

  expect(formatHints(changes.flatMap((change) => (change.is === 'wait' ? change.notice : [])))).toEqual([
    expect.stringContaining('{command: service SERVICE condrestart,'),
    expect.stringContaining('chkconfig SERVICE on && service SERVICE start'),
  ]);
});
