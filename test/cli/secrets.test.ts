import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { forgetSecrets } from '../../src/model/secrets.ts';
import { canaryCalls, listCliCommands } from '../real/containers/canary-commands.ts';
import { runLab } from './in-process.ts';
import { createTempDirectory } from './process.ts';
import { plantSecret, secretCommands, secretSettings } from '../model/sample-secrets.ts';
import { inspect } from 'node:util';
import { openLab } from '../../src/index.ts';
import { planFileFetch } from '../../src/steps/images/fetch-file.ts';

beforeEach(forgetSecrets);

function runDryRun(yaml: string, ...flags: readonly string[]) {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), `guests: 2\n${yaml}\n`);
  return runLab(['up', '--dry-run', '--host', `simulated:${cwd}/world`, ...flags], { cwd });
}

test('the canary test runs every command', async () => {
  expect(Object.keys(canaryCalls).sort()).toEqual([...(await listCliCommands()).keys()].sort());
});

test.for(['--full', '--json'])('lab up --dry-run %s masks a password in fencing.options', async (flag) => {
  const { code, stdout, stderr } = await runDryRun(
    'fencing: { device: ipmi, options: { password: "Zebra9 horse" } }',
    flag,
  );

  expect(code, stderr).toBe(0);
  expect(stdout).toContain('password=(secret)');
  expect(stdout + stderr).not.toMatch(/Zebra9|horse|--password/);
});

test.for([
  'fencing: { options: { password: *Zebra9 } }',
  'fencing: { options: { password: !Zebra9 } }',
  'fencing:\n  options:\n    password: |Zebra9',
  'fencing: { options: password=Zebra9 }',
  `fencing: { options: { password: &a Zebra9${'x'.repeat(70)} }, port: *a }`,
  'proxy: http://ada:Zebra9@proxy',
  'image: { oci: "ada:Zebra9@example.org/db" }',
])('the error for %j does not quote the password', async (yaml) => {
  const { code, stderr } = await runDryRun(yaml);

  expect(code).toBe(2);
  expect(stderr).toMatch(/lab\.yaml:\d+/);
  expect(stderr).not.toContain('Zebra9');
});

const plantAll = (layouts: readonly string[], prefix: string) =>
  layouts.map((layout, n) => plantSecret(layout, `Zebra9${prefix}${n}`));

test.for(['--brief', '--full', '--json'])('lab up --dry-run %s shows no secret in a command or file', async (flag) => {
  const cwd = createTempDirectory();
  const setup = (prefix: string) => ({ run: plantAll(secretCommands, prefix), files: [{ from: 'a', to: '/etc/a' }] });
  const guests = { a: { setup: setup('g') }, b: {} };
  const config = { guests, setup: setup('s'), cluster: { bootstrap: plantAll(secretCommands, 'b') } };
  writeFileSync(join(cwd, 'lab.yaml'), `${JSON.stringify(config)}\n# log in with Zebra9\n`);
  writeFileSync(join(cwd, 'a'), plantAll(secretSettings, 'f').join('\n'));

  const { code, stdout, stderr } = await runLab(['up', '--dry-run', '--host', `simulated:${cwd}/w`, flag], { cwd });

  expect(code, stderr).toBe(0);
  expect(stdout).toContain('mysql -uroot -p(secret) -e');
  expect((stdout + stderr).match(/.{0,40}Zebra.{0,20}/g)).toBeNull();
});

test('the URL of an image is not an argument, and the plan does not show its password', async () => {
  const source = { from: 'https://ada:Zebra9@example.org/a"b\\c.img', sha256: '0'.repeat(64) };

  const { stdout } = await runDryRun(`image: { install: { copy: '${source.from}', sha256: '${source.sha256}' } }`);

  expect(stdout).toContain('download https://ada:(secret)@example.org/');
  expect(planFileFetch(source, '/a.img', [])[0]).toMatchObject({
    argv: expect.not.arrayContaining([expect.stringContaining('example.org')]),
    input: String.raw`url = "https://ada:Zebra9@example.org/a\"b\\c.img"` + '\n',
  });
});

test.for(['location: http://', 'ks=http://'])('the installer is not started with a password in %s', async (prefix) => {
  const cwd = createTempDirectory();
  const cookbook = readFileSync(join(import.meta.dirname, '../../examples/document.yaml'), 'utf8');
  writeFileSync(join(cwd, 'lab.yaml'), cookbook.replace(prefix, `${prefix}ada:Zebra9@`));

  const { code, stdout, stderr } = await runLab(['up', '--yes', '--json', '--host', `simulated:${cwd}/w`], { cwd });

  expect(code).toBe(1);
  expect(stdout).toContain('other users could read the credentials in');
  expect(stdout + stderr).not.toMatch(/Zebra9|"verdict":"change"/);
});

test('the library redacts its results, events and errors', async () => {
  const cwd = createTempDirectory();
  const file = join(cwd, 'lab.yaml');
  writeFileSync(file, 'guests: 2\ncluster: { bootstrap: [mysql -pZebra9] }\n');
  const events: unknown[] = [];
  const lab = await openLab({ file, host: `simulated:${cwd}/w`, onEvent: (event) => events.push(event) });

  const plan = await lab.plan();
  const error: unknown = await lab.snapshots.restore('Zebra9!').catch((thrown: unknown) => thrown);

  for (const output of [plan, events, error]) {
    const text = inspect(output, { depth: null, maxArrayLength: null });
    expect(text).toContain('(secret)');
    expect(text).not.toContain('Zebra9');
  }
});
