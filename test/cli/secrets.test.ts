import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { forgetSecrets } from '../../src/model/secrets.ts';
import { canaryCalls, listCliCommands } from '../real/containers/canary-commands.ts';
import { runLab } from './in-process.ts';
import { createTempDirectory } from './process.ts';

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
