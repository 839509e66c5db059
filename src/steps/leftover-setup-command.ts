import { decodeText } from '../model/change.ts';
import { RefusedError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';

/** Appears in the arguments of the shells that wait for a `setup.run` command, but not in those of its daemons. */
export const setupCommandMarker = 'LAB_SETUP_COMMAND=yes';

/**
 * Checks that no `setup.run` command from an earlier run is still running. The work lock (hosts/work-lock.ts) does
 * not cover a command whose connection was lost.
 * @throws RefusedError
 */
export async function assertNoLeftoverSetupCommand(guest: HostReader): Promise<void> {
  const pids = ((await guest.list('/proc')) ?? []).filter((name) => /^\d+$/.test(name));
  if (pids.length === 0) return;
  // grep fails for the processes that have exited in the meantime, so only its output counts.
  const { stdout } = await guest.read([
    'grep',
    '-ls',
    setupCommandMarker,
    ...pids.map((pid) => `/proc/${pid}/cmdline`),
  ]);
  const [found] = /^\/proc\/\d+/.exec(stdout) ?? [];
  const stat = found && decodeText(await guest.readFile(`${found}/stat`));
  // The process group is the third field after the name (proc_pid_stat(5)).
  const group = stat?.split(') ').at(-1)?.split(' ')[2];
  if (group === undefined) return;
  throw new RefusedError(
    `a setup.run command from an earlier run is still running on ${guest.name}`,
    `wait for it to finish, or to stop it, run: lab ssh ${guest.name} -- kill -TERM -${group}`,
  );
}
