import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { runLab } from '../cli/in-process.ts';
import { createTempDirectory } from '../cli/process.ts';
import { seed, showSeedOnFailure } from '../seed.ts';
import { copyFixture } from '../shared-fixtures.ts';
import { snapshotWorld } from './kill-points.ts';

// Interrupts commands at each of their changes, then runs the command that lab suggests.

beforeEach(showSeedOnFailure);

const modes = ['fail', 'kill-before', 'kill-during', 'kill-after'];
const file = resolve('test/interruptions/labs/two.yaml');
const snapshots = 'world/dom0/var/lib/cluster-lab/lolcats/snapshots';

const run = (cwd: string, command: string, LAB_INTERRUPT?: string) =>
  runLab([...command.split(' '), '--file', file, '--host', 'simulated:world'], { cwd, LAB_INTERRUPT });

/** Replaces the contents of `cwd` with a running lab that has a snapshot named b. */
async function resetLab(cwd: string, hypervisor: string): Promise<void> {
  const build = async (directory: string) => {
    expect(await run(directory, `up --hypervisor ${hypervisor}`)).toMatchObject({ code: 0 });
    mkdirSync(join(directory, snapshots, 'b'), { recursive: true });
    writeFileSync(join(directory, snapshots, 'b/molly.save'), 'memory');
  };
  rmSync(cwd, { recursive: true });
  await copyFixture(`${hypervisor} lab with a snapshot`, build, cwd);
}

/**
 * Interrupts a command. To stay in-process, a kill copies all files at that moment, and they are put back afterwards.
 * @returns the output that suggests the next command, or undefined if the command makes too few changes
 */
async function interrupt(cwd: string, command: string, interruption: string): Promise<string | undefined> {
  const copy = `${cwd}.killed`;
  const realKill = process.kill.bind(process);
  const kill = vi.spyOn(process, 'kill').mockImplementation((pid, signal) => {
    if (pid !== process.pid || signal !== 'SIGKILL') return realKill(pid, signal);
    execFileSync('cp', ['-a', '--sparse=always', cwd, copy]);
    throw new Error('killed');
  });
  const { code, stderr } = await run(cwd, command, interruption).finally(() => kill.mockRestore());
  if (code === 0) return undefined;
  if (interruption.startsWith('fail')) return stderr;
  rmSync(cwd, { recursive: true });
  renameSync(copy, cwd);
  // The simulator's lock names this process, which has not really exited.
  rmSync(join(cwd, 'world/busy'), { force: true });
  const status = await run(cwd, 'status');
  return status.stdout + status.stderr;
}

async function readOutcome(cwd: string) {
  return { status: (await run(cwd, 'status')).stdout, files: snapshotWorld(join(cwd, 'world')) };
}

test.each([
  { hypervisor: 'kvm', command: 'snapshot delete b', flags: '', modeCount: 4 },
  { hypervisor: 'kvm', command: 'down', flags: '', modeCount: 1 },
  { hypervisor: 'xen', command: 'down', flags: '', modeCount: 1 },
  { hypervisor: 'kvm', command: 'destroy', flags: ' --yes', modeCount: 1 },
  { hypervisor: 'xen', command: 'destroy', flags: ' --yes', modeCount: 1 },
])('lab $command on $hypervisor resumes from each change', async ({ hypervisor, command, flags, modeCount }) => {
  const cwd = createTempDirectory();
  await resetLab(cwd, hypervisor);
  expect(await run(cwd, command + flags)).toMatchObject({ code: 0 });
  const expected = await readOutcome(cwd);

  // Long commands try one mode per change. Four consecutive seeds cover all combinations.
  for (let n = 0; ; n++) {
    const interruption = `${modes[(seed + n) % modes.length]}:${Math.floor(n / modeCount) + 1}`;
    await resetLab(cwd, hypervisor);
    const output = await interrupt(cwd, command + flags, interruption);
    if (output === undefined) {
      expect(n).toBeGreaterThanOrEqual(modes.length);
      return;
    }

    expect(output, interruption).toMatch(
      new RegExp(`to resume(, run)?: .*lab ${command} --file \\S+ --host simulated:`, 'i'),
    );
    expect(await run(cwd, command + flags), interruption).toMatchObject({ code: 0, stderr: '' });
    expect(await readOutcome(cwd), interruption).toEqual(expected);
  }
});

test('a snapshot command that is not being resumed still checks the name', async () => {
  const cwd = createTempDirectory();
  await resetLab(cwd, 'kvm');

  expect((await run(cwd, 'snapshot save b')).stderr).toContain('snapshot "b" already exists');
  expect(await run(cwd, 'snapshot delete b')).toMatchObject({ code: 0 });
  expect((await run(cwd, 'snapshot delete b')).stderr).toContain('snapshot "b" does not exist');
});

test.each([
  ['.saving', 'save-unfinished'],
  ['.restoring', 'restore-unfinished'],
])('lab status and lab doctor suggest lab up while %s exists', async (marker, cause) => {
  const cwd = createTempDirectory();
  await resetLab(cwd, 'kvm');
  writeFileSync(join(cwd, snapshots, marker), 'b');

  expect((await run(cwd, 'status')).stdout).toMatch(/snapshot "b" .*, run: .*lab up/);
  expect((await run(cwd, 'doctor')).stdout).toMatch(new RegExp(`${cause}: [^]*lab up`));
});

test.each(['up', 'up --only 6', 'snapshot save b'])('lab %s starts by resuming an unfinished save', async (command) => {
  const cwd = createTempDirectory();
  await resetLab(cwd, 'kvm');
  writeFileSync(join(cwd, snapshots, '.saving'), 'b');

  // The simulator cannot run the script; see snapshot-scripts.test.ts.
  expect((await run(cwd, command, 'fail:1')).stderr).toContain('at change 1 (run virsh restore and virsh resume');
});
