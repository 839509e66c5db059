import { existsSync, readFileSync, rmSync } from 'node:fs';
import * as fc from 'fast-check';
import { afterAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { getSandboxPaths } from '../../../src/places/sandbox/host/paths.ts';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import {
  directory,
  environment,
  expectSuccess,
  expectNothingToDo,
  file,
  snapshotHost,
  inGuest,
  lab,
  name,
  onHost,
  spec,
  spawnLab,
} from '../lab.ts';
import { seed, showSeedOnFailure } from '../../seed.ts';

/*
 * Kills `lab up`, or the whole sandbox, at random moments, then kills the other commands that change the lab.
 */

vi.hoisted(() => {
  process.env.LAB_REAL_HYPERVISOR = 'container';
});

const victims = ['lab up', 'the sandbox', 'lab up', 'the sandbox'] as const;
/** When to kill each victim, as a percentage of an undisturbed run's duration. */
const percentages = await fc.sample(fc.noBias(fc.integer({ min: 1, max: 60 })), { seed, numRuns: victims.length });
const plan = percentages.map((at, index) => ({ victim: victims[index], at }));

const up = ['up', '--yes', '--file', file];

/**
 * Lines that differ between any two labs: random keys, container logs in /guests, and overlayfs and journald
 * attributes that contain a UUID or timestamp.
 */
const volatileLines = /^[0-9a-f]{64} .*(key|known_hosts)|\/guests\/\w+\/(changes|work)|^user\.(overlay\.|crtime_usec)/;

/** Returns the state of the host and guests as lines for comparison between runs. */
async function snapshotLab(): Promise<readonly string[]> {
  const files =
    'sha256sum /etc/corosync/corosync.conf /etc/hostname /etc/hosts; stat -c "%A %n" /etc/cluster/* /root/.ssh/*';
  const inGuests = await Promise.all(
    spec.guests.map(
      async (guest) => `${guest.name}: ${await inGuest(guest.name, `${files}; findmnt -n -o TARGET /shared`)}`,
    ),
  );
  return [...(await snapshotHost()).filter((line) => !volatileLines.test(line)), ...inGuests];
}

beforeEach(showSeedOnFailure);

describe(`lab up with ${plan.length} kills`, () => {
  let baseline: readonly string[];
  let seconds = 0;
  const killedVictims = new Set<string | undefined>();

  afterAll(async () => {
    await lab(['sandbox', 'destroy', '--yes', '--file', file]);
    rmSync(directory, { recursive: true, force: true });
  });

  it('records an uninterrupted lab up as the baseline', async () => {
    const run = await lab(up);
    expectSuccess(run);
    ({ seconds } = run);
    baseline = await snapshotLab();
    expectSuccess(await lab(['destroy', '--yes', '--file', file]));
  });

  it('says how to resume if the sandbox dies during a preflight check', async () => {
    expectSuccess(await lab(['sandbox', 'up', '--file', file]));
    // This perl precedes the real one in PATH. It blocks the probe of the user's limits.
    const perl = 'case "$*" in *probe-limits*) rm $0; exec sleep 600;; esac; exec /usr/bin/perl "$@"';
    await onHost(String.raw`printf '#!/bin/sh\n%s\n' '${perl}' > /usr/sbin/perl; chmod +x /usr/sbin/perl`);
    const { ended } = spawnLab(up);
    await expect.poll(() => onHost('ls /usr/sbin'), { timeout: 120_000 }).not.toMatch(/^perl$/m);

    killSandbox();

    expect((await ended).stderr).toMatch(/the sandbox stopped while .*\n.*to start it, run: lab up/);
  });

  it.each(plan)('tolerates killing $victim at $at % of the run', async ({ victim, at }) => {
    // A run can finish before the kill, if it resumed or the machine got faster. Then start over and kill sooner.
    for (let attempt = 0; attempt < 4; attempt++) {
      const { child, ended } = spawnLab(up);
      const kill = () => (victim === 'lab up' ? void child.kill('SIGKILL') : killSandbox());
      const timer = setTimeout(kill, ((at / 100) * seconds * 1000) / 2 ** attempt);
      const { code, signal, stderr } = await ended;
      clearTimeout(timer);
      // An error that says the sandbox has stopped has its own hint, which replaces the summary's.
      if (signal === null && code !== 0) expect(stderr).toMatch(/(To resume|to start it, run): lab up/);
      if (code !== 0) {
        killedVictims.add(victim);
        return;
      }
      expectSuccess(await lab(['destroy', '--yes', '--file', file]));
    }
  });

  it('converges on the baseline', async () => {
    expect(killedVictims).toEqual(new Set(victims));
    expectSuccess(await lab(up));
    await expectNothingToDo();
    expect(await snapshotLab()).toEqual(baseline);
  });

  const run = (command: string, LAB_INTERRUPT?: string) =>
    lab([...command.split(' '), '--file', file], { LAB_INTERRUPT });

  it.each([
    ['first', 'snapshot save first'],
    ['second', 'up'],
  ])('thaws the guests after the %s save script is killed, with lab %s', async (snapshot, command) => {
    // This tar precedes the real one in PATH. It removes itself and kills its caller.
    await onHost(String.raw`printf '#!/bin/sh\nrm $0; kill -9 $PPID\n' > /usr/sbin/tar; chmod +x /usr/sbin/tar`);
    expect((await run(`snapshot save ${snapshot}`)).stderr).toMatch(/To resume: .*lab snapshot save/);

    expectSuccess(await run(command));

    expect((await run('status')).stdout).not.toMatch(/paused|suspended/);
    expect((await onHost(`ls -A /var/lib/cluster-lab/${name}/snapshots`)).trim()).toBe('first');
  });

  it.each([
    ['snapshot save b', 'kill-during:1', ''],
    ['snapshot restore b', 'kill-during:1', ' --yes'],
    ['snapshot delete b', 'kill-after:1', ''],
    ['down', 'kill-during:2', ''],
    ['destroy', 'kill-during:2', ' --yes'],
  ])('resumes lab %s after %s', async (command, interruption, flags) => {
    expect((await run(command + flags, interruption)).signal).toBe('SIGKILL');

    expectSuccess(await run(command + flags));
  });
});

/** Kills the sandbox and its guests, like a power cut. Does nothing if it is not running. */
function killSandbox(): void {
  const pidFile = getSandboxPaths(name, getLocalMachine(environment)).pid;
  const pid = existsSync(pidFile) ? Number(readFileSync(pidFile, 'utf8')) : 0;
  if (existsSync(`/proc/${pid}`)) process.kill(pid, 'SIGKILL');
}
