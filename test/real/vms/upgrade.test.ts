import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Status } from '../../../src/index.ts';
import { createProject } from '../project.ts';

/* Labs and snapshots are stable interfaces (docs/reference/stability.md), so this build must accept older ones. */

const releases = [
  { version: '2.0.0', commit: '3f07b55b' },
  { version: '2.1.0', commit: 'b403f288' },
  { version: '2.2.0', commit: 'acd917a4' },
];
const clones = mkdtempSync(join(tmpdir(), 'labtest-'));

beforeAll(async () => {
  for (const { version, commit } of releases) {
    const cwd = join(clones, version);
    await execa`git clone --quiet . ${cwd}`;
    await execa({ cwd })`git checkout --quiet ${commit}`;
    await execa({ cwd })`npm ci`;
  }
});
afterAll(() => rmSync(clones, { recursive: true }));

const labs = releases.flatMap(({ version }) => ['container', 'kvm'].map((hypervisor) => ({ version, hypervisor })));

// Each test continues from the state that the previous one left.
describe.for(labs)('a running $hypervisor lab that version $version built', ({ version, hypervisor }) => {
  const clone = join(clones, version);
  const { directory, path, lab, inGuest, changedByUp } = createProject();
  const env = { CI: 'true', XDG_STATE_HOME: path('state') };
  const oldLab = (...args: readonly string[]) => execa(join(clone, 'lab'), args, { cwd: directory, env, input: '' });
  const readStatus = async () => JSON.parse(await lab('status', '--json')) as Status;
  const readBootId = () => inGuest('molly', 'cat /proc/sys/kernel/random/boot_id');

  beforeAll(async () => {
    cpSync(join(clone, 'examples/resource-agent'), directory, { recursive: true });
    await oldLab('up', '--yes', '--host', 'sandbox', '--hypervisor', hypervisor);
    await oldLab('ssh', 'molly', '--', 'echo saved > /root/version');
    await oldLab('snapshot', 'save', 'old');
    await oldLab('ssh', 'molly', '--', 'echo changed > /root/version');
  });
  afterAll(async () => {
    await lab('destroy', '--yes');
    rmSync(directory, { recursive: true });
  });

  test('is shown by lab status', async () => {
    expect((await readStatus()).guests.map(({ node }) => node)).toEqual(['online', 'online']);
  });

  test('is updated by lab up without approval or a reboot, and then needs no changes', async () => {
    const bootId = await readBootId();

    await lab('up');

    expect(await readBootId()).toBe(bootId);
    expect(await inGuest('molly', 'cat /root/version')).toBe('changed');
    expect(await changedByUp()).toEqual([]);
  });

  test('passes lab check', async () => {
    const output = await lab('check', '--only', 'meta-data,power', '--jobs', '1', '--yes');

    expect(output).toMatch(/^ +passed +.*meta-data[^]*^ +passed +fails over when \w+ loses power/m);
  });

  test('is restored from a snapshot that the older version saved, and fencing then works', async () => {
    await lab('snapshot', 'restore', 'old', '--yes');

    expect(await inGuest('molly', 'cat /root/version')).toBe('saved');
    await lab('fence-test', '--real', 'frederick', '--yes');
  });

  test('is removed by lab destroy', async () => {
    await lab('destroy', '--yes');

    expect(await lab('list')).not.toContain('agent');
  });
});
