import type { Guest } from '../config/lab.ts';
import { decodeText } from '../model/change.ts';
import { RefusedError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import { flatMapAsync } from '../util/async-arrays.ts';
import { advise, labSsh } from '../model/hint.ts';

/*
 * Finds the user's commands that an earlier run has left running. The work lock (hosts/work-lock.ts) covers neither a
 * command whose connection was lost nor what a command has started on another guest.
 */

/** Appears in the arguments of the shells that wait for a user's command, but not in those of its daemons. */
export const setupCommandMarker = 'LAB_SETUP_COMMAND=yes';

/** Lists the processes whose `cmdline` or `environ` contains any of the texts. */
async function findProcesses(guest: HostReader, file: string, texts: readonly string[]) {
  const pids = ((await guest.list('/proc')) ?? []).filter((name) => /^\d+$/.test(name));
  if (pids.length === 0) return [];
  // grep fails for the processes that have exited in the meantime, so only its output counts.
  const { stdout } = await guest.read(['grep', '-ls', texts.join('\n'), ...pids.map((pid) => `/proc/${pid}/${file}`)]);
  return flatMapAsync(stdout.match(/^\/proc\/\d+/gm) ?? [], async (directory) => {
    // The parent and the process group follow the name and the state (proc_pid_stat(5)).
    const [, parent, group] =
      decodeText(await guest.readFile(`${directory}/stat`))
        ?.split(') ')
        .at(-1)
        ?.split(' ') ?? [];
    return group === undefined ? [] : [{ directory, parent, group }];
  });
}

/** @param key - the lab.yaml key that the command is from */
export const createStillRunningError = (key: string, guest: string, group: string): RefusedError =>
  new RefusedError(
    `a ${key} command from an earlier run is still running on ${guest}`,
    advise('wait for it to finish, or to stop it, run: ', labSsh(guest, 'kill', '-TERM', `-${group}`)),
  );

/** Returns the process group of a command that lab started on a guest, if one is still running. */
export const findLeftoverCommand = async (guest: HostReader): Promise<string | undefined> =>
  (await findProcesses(guest, 'cmdline', [setupCommandMarker]))[0]?.group;

/**
 * Checks that no command that one of `clients` started on a guest with ssh(1) has outlived its connection. Such a
 * command is adopted by init, like a daemon, but its stdin is still the pipe or socket that sshd gave it.
 * @throws RefusedError
 */
export async function assertNoLeftoverSshCommand(
  guest: HostReader,
  key: string,
  clients: readonly Pick<Guest, 'address'>[],
): Promise<void> {
  const connections = clients.map(({ address }) => `SSH_CONNECTION=${address} `);
  for (const { directory, parent, group } of await findProcesses(guest, 'environ', connections)) {
    const stdin = parent === '1' ? (await guest.read(['readlink', `${directory}/fd/0`])).stdout : '';
    if (/^(pipe|socket):/.test(stdin)) throw createStillRunningError(key, guest.name, group);
  }
}
