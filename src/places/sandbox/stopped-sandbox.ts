import { CommandLostError, LabError, readIfReachable } from '../../model/errors.ts';
import { listSandboxHosts } from './host/paths.ts';
import { readRunningPid } from './running-pid.ts';
import type { LabContext } from '../../labs/context.ts';
import { advise, labUp } from '../../model/hint.ts';

/**
 * Returns the error to report in place of `error`. A command that was lost together with its sandbox has ended, so the
 * user need not look for it.
 */
export async function explainErrorIfSandboxStopped(
  { lab, hosts }: Pick<LabContext, 'lab' | 'hosts'>,
  error: unknown,
): Promise<unknown> {
  if (!lab.machine || !(error instanceof CommandLostError) || error.host === lab.machine.name) return error;
  const machine = hosts.host(lab.machine.name);
  const pids = await readIfReachable(() =>
    Promise.all(listSandboxHosts(lab).map((sandboxHost) => readRunningPid(machine, sandboxHost))),
  );
  if (!pids?.every((pid) => pid === undefined)) return error;
  return new LabError(
    `the sandbox stopped while lab was running a command on ${error.host}`,
    advise('to start it, run: ', labUp),
  );
}
