import { join } from 'node:path';
import { bootState } from '../../facts/machine.ts';
import { type Change, command, wait } from '../../model/change.ts';
import { ifReachable } from '../../model/errors.ts';
import type { Argv, Reader } from '../../model/host.ts';
import type { Readers, Step } from '../../model/step.ts';
import { boot, gather } from '../../steps/boot-in-namespaces.ts';
import type { Placed } from '../../steps/step.ts';
import type { Machine } from '../../lab/lab.ts';
import { givenToBox, inUserNamespace } from '../namespaces.ts';
import { readProc, runningPid } from '../running-pid.ts';
import type { Box, BoxPaths } from './paths.ts';
import { powerDirectory } from './power.ts';
import { endBox } from './stop.ts';

/**
 * Starts a box. First kills what an earlier start left behind. Then runs the script $1 in the background with the other arguments, and
 * waits until the systemd of the box runs, or the script has failed. $0 is the directory of the box.
 * The exit code is 0 even after a failure. The reason is then in console.log.
 * The loop drops its errors, because the pid file and the processes come and go while it reads them.
 */
const inBackground = `${endBox}end_box "$0"
script=$1
shift
setsid --fork sh -c "$script" "$0" "$@"
for try in $(seq 100); do
  sleep 0.05
  pid=$(cat "$0/pid" 2> /dev/null) || continue
  # Some machines remove a process only a second after its end. Until then, its state is Z.
  grep -q '^State:.[^Z]' "/proc/$pid/status" || exit 0
  for child in $(cat "/proc/$pid/task/$pid/children"); do
    [ "$(cat "/proc/$child/comm")" != systemd ] || exit 0
  done
done 2> /dev/null`;

/**
 * Runs the command "$@" in a cgroup of its own, because two boxes in one cgroup would stop each other's services. systemd makes the cgroup.
 * Without systemd, the script makes it. $0 is the directory of the box. If a machine has cgroups v1 and v2, those of v2 are in `unified`.
 *
 * When an ordinary user logs out, systemd ends the user's services, unless a process of the login still runs. So the script starts tail(1),
 * which runs as long as the box.
 */
export const inOwnCgroup = `cd "$0"
exec < /dev/null > console.log 2>&1
echo $$ > pid
if [ -d /run/systemd/system ]; then
  if [ "$(id -u)" != 0 ]; then
    tail --pid=$$ -f /dev/null &
    set -- --user "$@"
    # After su(1), these variables still lead to the systemd of another user.
    export XDG_RUNTIME_DIR="/run/user/$(id -u)"
    unset DBUS_SESSION_BUS_ADDRESS
  fi
  exec systemd-run --scope --quiet --collect --property=Delegate=yes "$@"
fi
own=$(sed -n 's/^0:://p' /proc/self/cgroup)
for cgroup in /sys/fs/cgroup /sys/fs/cgroup/unified; do
  [ ! -f "$cgroup/cgroup.procs" ] || { mkdir "$cgroup$own/lab-$$" && echo $$ > "$cgroup$own/lab-$$/cgroup.procs"; }
done
exec "$@"`;

/** The namespaces that unshare(1) makes for a box, and that nsenter(1) joins. */
export const boxNamespaces = ['--mount', '--uts', '--ipc', '--net', '--pid'];

interface BoxOptions {
  /** The directory of the images in the box. */
  readonly images: string;
  /** The images that lab copies because of `image.install.copy`. If a path exists on the machine, the box gets a copy at the same path. */
  readonly copied: readonly string[];
  /** The other boxes of the lab. */
  readonly others: readonly BoxPaths[];
}

/**
 * The command that runs a box in the current directory, until its systemd ends.
 * @param host the name of the box
 * @param binds the pairs for `gather`
 * @param inNamespace makes a command run in the user namespace of the box
 * @param byRoot whether root starts the box. `gather` then runs outside of the user namespace, because it needs root's rights
 */
export function boxCommand(
  directory: string,
  host: string,
  binds: readonly string[],
  inNamespace: (argv: Argv) => Argv,
  byRoot = false,
): Argv {
  // This argument marks the process: runningPid and end_box look for the directory with a slash at its end.
  const state = `${directory}/`;
  const gathering = (script: string) => ['sh', '-c', script, state, ...binds, '--'] as const;
  const newNamespaces = ['unshare', ...boxNamespaces, '--cgroup', '--fork', '--kill-child'] as const;
  const booting = ['sh', '-c', boot, state, host, ...binds];
  return byRoot
    ? ['unshare', '--mount', ...gathering(givenToBox + gather), ...inNamespace([...newNamespaces, ...booting])]
    : inNamespace([...newNamespaces, ...gathering(gather), ...booting]);
}

/** The command that starts the systemd of a box in the background. It has the parameters of `boxCommand`. */
export function systemdIn(...box: Parameters<typeof boxCommand>): Argv {
  const [directory] = box;
  return ['sh', '-c', inBackground, `${directory}/`, inOwnCgroup, ...boxCommand(...box)];
}

/** Options of nsenter(1) for the user namespace of a box. An ordinary user keeps his groups, because the group kvm may open /dev/kvm. */
export const intoBox = ({ isRoot }: Machine, leader: number | string) => [
  ...['--target', String(leader), '--user'],
  ...(isRoot ? [] : ['--preserve-credentials']),
];

/** Copies the file $0 to $1. $1 has the new content only when it is complete. */
const copyFile = `mkdir -p "\${1%/*}"
cp --preserve=timestamps --reflink=auto --sparse=always "$0" "$1.new" && mv "$1.new" "$1"`;

/** Starts a box, and waits until it has booted. */
export function boxStarted(placed: Placed, box: Box, { images, copied, others }: BoxOptions): Step {
  return {
    ...placed,
    provides: box.name,
    settle: {
      timeoutMs: 60_000,
      lasts: true,
      hint: `read its log: ${box.serial}`,
      diagnose: async ({ host: local }) =>
        (await local.read(['tail', '-n', '15', box.serial])).stdout.trimEnd().split('\n'),
    },
    async check(readers): Promise<readonly Change[]> {
      const { host: local } = readers;
      if ((await runningPid(local, box)) === undefined) {
        const [copies, leaders] = await Promise.all([
          Promise.all(copied.map((path) => copyIn(box, local, path))),
          Promise.all(others.map((other) => leaderOf(local, other))),
        ]);
        // All boxes of a lab must be in one user namespace, because only then may lab connect them with network cards.
        const sibling = leaders.find((leader) => leader !== undefined);
        const inNamespace = (argv: Argv): Argv =>
          sibling === undefined ? inUserNamespace(argv) : ['nsenter', ...intoBox(box.machine, sibling), ...argv];
        // Pairs for `gather`: a path on the machine, and its path in the box.
        const shared =
          others.length > 0 ? [box.ssh, '/root/.ssh', box.names, '/etc/hosts', box.power, powerDirectory] : [];
        const binds = [box.images, images, ...shared, ...copies.flatMap(({ binds }) => binds)];
        const why = `start systemd in namespaces of its own, with ${join(box.host, 'root')} and ${box.changes}`;
        return [
          ...copies.flatMap(({ changes }) => changes),
          command(systemdIn(box.state, box.name, binds, inNamespace, box.machine.isRoot), { why }),
        ];
      }
      if (await hasBooted(readers, box.name)) return [];
      return [wait('the box has not started', 'wait for the services of the box')];
    },
  };
}

/**
 * Copies a file of the machine for a box. The copy has the same path below `copied`, so no other file ever gets this name. lab copies the file again
 * if its size or its time differs.
 * @returns the missing changes, and the pair for `gather`. Both are empty if the file does not exist
 */
async function copyIn(box: Box, local: Reader, path: string) {
  const copy = join(box.state, 'copied', path);
  const [wanted, found] = await Promise.all([local.stat(path), local.stat(copy)]);
  if (!wanted) return { changes: [], binds: [] };
  const isCurrent = found?.size === wanted.size && found.modified === wanted.modified;
  return { changes: isCurrent ? [] : [command(['sh', '-c', copyFile, path, copy])], binds: [copy, path] };
}

/** Whether a host has booted. False if lab cannot reach it. */
export const hasBooted = async (readers: Readers, host: string): Promise<boolean> =>
  (await ifReachable(() => bootState(readers.on(host))))?.done === true;

/** The process id of the box's systemd on the machine. Undefined if the box does not run. */
export async function leaderOf(local: Reader, paths: BoxPaths): Promise<number | undefined> {
  const pid = await runningPid(local, paths);
  if (pid === undefined) return undefined;
  const children = (await readProc(local, `${pid}/task/${pid}/children`)).split(' ').filter(Boolean);
  const names = await Promise.all(children.map((child) => readProc(local, `${child}/comm`)));
  const leader = children.find((_, n) => names[n] === 'systemd\n');
  return leader === undefined ? undefined : Number(leader);
}
