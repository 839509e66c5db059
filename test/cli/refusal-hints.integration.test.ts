import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { createRunningLabCopy, createTempDirectory } from './process.ts';

/* A refusal must not suggest a command that would fail, or do harm. */

const run = (cwd: string, command: string) => runLab(command.split(' '), { cwd, LAB_HOST: 'simulated:world' });
const writeLabFile = (cwd: string, text: string) => writeFileSync(join(cwd, 'lab.yaml'), text);

test('a missing block device is not reported as containing data', async () => {
  const cwd = createTempDirectory();
  writeLabFile(cwd, 'guests: { a: { disk: { device: /dev/vg0/a } }, b: {} }');

  const { code, stderr } = await run(cwd, 'up --dry-run');

  expect(stderr).toContain('block device not found on dom0: /dev/vg0/a');
  expect(stderr.match(/^Failed: /gm)).toHaveLength(1);
  expect(stderr).not.toContain('dd if=');
  expect(code).toBe(1);
});

test.each([
  ['900G', /the guests need \d+ MiB of memory/, false],
  ['1G', /requires a guest restart/, true],
])('a restart is only suggested if the host has enough memory for %s', async (memory, message, isSuggested) => {
  const cwd = await createRunningLabCopy();
  writeLabFile(cwd, `guests: { molly: { memory: ${memory} }, frederick: {} }`);

  const { stderr } = await run(cwd, 'up');

  expect(stderr).toMatch(message);
  expect(stderr.includes('lab down')).toBe(isSuggested);
});

test('the dry run warns about an edit that cannot be reverted', async () => {
  const cwd = await createRunningLabCopy();
  writeLabFile(cwd, 'guests: { molly: {}, frederick: {} }\ncluster: { stack: none }');

  const { stdout } = await run(cwd, 'up --dry-run');

  expect(stdout.replace(/\s+/g, ' ')).toContain(
    'cluster.stack: pacemaker → none (applies in place; reverting it later requires rebuilding the lab)',
  );
});

test.each([
  ['does not exist', []],
  ['has booted its guests but has no cluster yet', [0, 1, 2, 3, 4, 5, 6, 7]],
])('lab up --without and its dry run both refuse a lab that %s', async (_, chapters) => {
  const cwd = createTempDirectory();
  if (chapters.length > 0) await run(cwd, `up ${chapters.map((id) => `--only ${id}`).join(' ')}`);

  const plan = await run(cwd, 'up --without molly --dry-run');
  const refusal = await run(cwd, 'up --without molly');

  expect(refusal.stderr).toMatch(/cannot start the cluster without molly[^]*run: lab up/);
  expect(refusal).toMatchObject({ code: 1, stdout: '' });
  expect(plan).toEqual(refusal);
});

test('lab up --without and its dry run both refuse to leave a minority of the nodes', async () => {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), 'guests: [a, b, c]\nstorage: none\n');
  await run(cwd, 'up');

  const plan = await run(cwd, 'up --without b --without c --dry-run');
  const refusal = await run(cwd, 'up --without b --without c --yes');

  expect(refusal.stderr).toContain('cannot start the cluster without b and c, because a alone would not have quorum');
  expect(refusal).toMatchObject({ code: 1, stdout: '' });
  expect(plan).toEqual(refusal);
  expect((await run(cwd, 'up --without c --yes')).code).toBe(0);
});

test('the hint for an unapplied subnet includes the restart that it requires', async () => {
  const cwd = await createRunningLabCopy();
  await run(cwd, 'down');
  writeFileSync(join(cwd, 'lab.yaml'), 'guests: [molly, frederick]\nnetwork: { subnet: 10.1.2.0/24 }\n');

  const { stderr } = await run(cwd, 'up --without molly');

  expect(stderr).toMatch(/has yet to set network.subnet to 10.1.2.0\/24\n.*run: lab down.* && lab up/);
});

test.each([
  ['a new lab', () => Promise.resolve(createTempDirectory()), false],
  ['a lab that has been complete', createRunningLabCopy, true],
])('when a guest of %s fails to start, --without is suggested only if it would work', async (_, create, works) => {
  const cwd = await create();
  await run(cwd, 'down');
  mkdirSync(join(cwd, 'world'), { recursive: true });
  writeFileSync(join(cwd, 'world/trouble.json'), JSON.stringify({ guests: { molly: 'no-memory' } }));

  const { stderr } = await run(cwd, 'up');

  expect(stderr).toContain('Failed: Boot molly');
  expect(stderr.includes('lab up --without molly')).toBe(works);
});

test('before a restart is suggested for a new subnet, a virtual IP in the old one is pointed out', async () => {
  const cwd = await createRunningLabCopy();
  writeFileSync(join(cwd, 'vip.crm'), 'primitive vip IPaddr2 params ip=192.168.77.100\n');
  writeLabFile(cwd, 'guests: [molly, frederick]\ncluster: { resources: vip.crm }\nnetwork: { subnet: 10.1.2.0/24 }');

  const { stderr } = await run(cwd, 'up');

  expect(stderr).toContain('warning: virtual IP 192.168.77.100 in vip.crm is outside the new subnet');
});

test("the hint about someone else's lab leads to a separate lab on the same host", async () => {
  const cwd = await createRunningLabCopy();
  const runAsBob = (command: string) => runLab(command.split(' '), { cwd, LAB_USER: 'bob' });

  const refused = await runAsBob('up --host simulated:world');
  const suggested = /to see the lines to put in lab\.yaml, run: lab ([^;]+);/.exec(refused.stderr)?.[1];
  expect(suggested, refused.stderr).toBe('up --dry-run --name NEW --host simulated:world');

  const preview = await runAsBob(String(suggested));
  const lines = preview.stderr.match(/\b(guests|image|network|fencing): \{.*/g) ?? [];
  writeLabFile(cwd, lines.join('\n'));
  const created = await runAsBob('up --name NEW --host simulated:world');

  expect(created.code, created.stderr).toBe(0);
});
