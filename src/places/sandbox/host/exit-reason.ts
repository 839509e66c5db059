import type { SandboxMachine } from '../../../config/lab.ts';
import { decodeText } from '../../../model/change.ts';
import { type HostReader, formatHostName } from '../../../model/host.ts';
import { readProcFile, readRunningPid } from '../running-pid.ts';
import { buildEnableLingerHint } from './logout.ts';
import type { SandboxPaths } from './paths.ts';
import { type Hint, advise } from '../../../model/hint.ts';

/**
 * Explains why a sandbox host is not running, based on the file written by monitor-sandbox.sh.
 * @param host - the machine that runs the sandbox
 * @returns a sentence that refers to the sandbox as "it", plus a hint if the exit was preventable; undefined if it
 *   is running or was never started
 */
export async function readSandboxExitReason(host: HostReader, paths: SandboxPaths): Promise<Hint | undefined> {
  const [running, pidFile, bytes, currentBootId] = await Promise.all([
    readRunningPid(host, paths),
    host.stat(paths.pid),
    host.readFile(paths.exitReason),
    readProcFile(host, 'sys/kernel/random/boot_id'),
  ]);
  if (running !== undefined || bytes === undefined) return undefined;
  const [reason = '', bootId] = decodeText(bytes).trim().split(' ');
  if (reason !== 'running') return describeExitReason(host, paths.machine, reason);
  // monitor-sandbox.sh died along with the sandbox host. Only kill-sandbox.sh removes the PID file.
  if (!pidFile) return 'it was powered off by fencing, an injected fault or the "lab sandbox down" command';
  if (bootId !== currentBootId.trim()) return `${formatHostName(host.name)} crashed or lost power`;
  return 'all its processes were killed by an administrator or the OOM killer; check the system journal';
}

/** Describes a recorded exit reason. Returns undefined if the file is corrupt. */
async function describeExitReason(
  host: HostReader,
  machine: SandboxMachine,
  reason: string,
): Promise<Hint | undefined> {
  if (reason === 'logout')
    return advise('it stopped when you logged out\n', await buildEnableLingerHint(host, machine));
  const memoryHint = 'reduce guests.NAME.memory in lab.yaml (for example, to 384M)';
  return new Map([
    ['shutdown', `${formatHostName(host.name)} was shut down or rebooted`],
    ['stopped', 'it was stopped with systemctl or SIGTERM'],
    ['killed', 'it was killed, or shut down from within the sandbox'],
    ['memory', `it died after the OOM killer terminated some of its processes\n${memoryHint}`],
  ]).get(reason);
}
