import { quoteArgv } from '../../model/quote.ts';
import type { SandboxMachine } from '../../config/lab.ts';
import { command } from '../../model/change.ts';
import type { Argv } from '../../model/host.ts';
import { sh } from '../../model/sh.ts';
import delegateDirectoryScript from './delegate-directory.sh';
import shiftImageOwnershipScript from './shift-image-ownership.sh';
import runInUserNamespaceScript from './run-in-user-namespace.sh';

/** Sandbox UIDs range from 0 to 65535. */
const userCount = 65_536;

/**
 * The machine UID that sandbox UID 0 maps to when lab runs as root; the other UIDs follow consecutively. This is
 * the last range that systemd reserves for containers (systemd.io/UIDS-GIDS), so no user or file on the machine
 * uses it. Mapping to the real UID 0 would let the sandbox write sysctls and all of root's files.
 */
const firstId = 0x7000_0000 - userCount;

/** Returns whether a process with this UID belongs to a sandbox started by root. */
export const isSandboxRootUid = (uid: number): boolean => uid === firstId;

/** Runs a program as `firstId`, which is root inside root's sandboxes but unprivileged on the machine. */
const asSandboxRoot = ['setpriv', `--reuid=${firstId}`, `--regid=${firstId}`, '--clear-groups'];

/** The scripts' FIRST_ID and COUNT arguments. */
export const sandboxIdRangeArgs = [String(firstId), String(userCount)];

/** Wraps a command to run as root in a new user namespace (user_namespaces(7)), with no privileges outside it. */
export const inUserNamespaceArgv = (argv: Argv): Argv => sh(runInUserNamespaceScript, ...sandboxIdRangeArgs, ...argv);

/**
 * Wraps a command to run as root in a new mount namespace. Its mounts disappear when it exits, and no other process
 * can keep them busy.
 */
export const inMountNamespaceArgv = ({ isRoot }: Pick<SandboxMachine, 'isRoot'>, argv: Argv): Argv =>
  isRoot ? ['unshare', '--mount', ...argv] : inUserNamespaceArgv(['unshare', '--mount', ...argv]);

/**
 * Returns the command that removes a directory, falling back to a user namespace for files owned by sandbox users.
 * Errors from the first rm(1) are suppressed, because the second reports anything that is left.
 */
export function removeSandboxDirArgv(machine: Pick<SandboxMachine, 'isRoot'>, directory: string): Argv {
  const remove: Argv = ['rm', '-rf', '--one-file-system', directory];
  if (machine.isRoot) return remove;
  return ['sh', '-c', `${quoteArgv(remove)} 2> /dev/null || exec "$@"`, 'sh', ...inUserNamespaceArgv(remove)];
}

/** Returns `removeSandboxDirArgv` as a change. */
export const removeSandboxDirCommand = (machine: SandboxMachine, directory: string) =>
  command(removeSandboxDirArgv(machine, directory), { on: machine.name, why: `rm -rf ${directory}` });

/**
 * Returns the commands that shift a directory's file ownership into the ID range of root's sandboxes. Other users
 * need none, because their images are built in a user namespace and already have the right owners.
 */
export const chownToSandboxArgvs = ({ isRoot }: SandboxMachine, directory: string): readonly Argv[] =>
  isRoot ? [sh(shiftImageOwnershipScript, ...sandboxIdRangeArgs, directory)] : [];

/** Wraps a command so that root first chowns the current directory's files and its cgroup to the sandbox. */
export const withSandboxOwnershipArgv = (argv: Argv): Argv =>
  sh(delegateDirectoryScript, ...sandboxIdRangeArgs, ...argv);

/**
 * Wraps slirp4netns(1) or another program that creates a NIC in the sandbox. When lab runs as root, the program
 * drops its privileges because guests could attack it. It is given a private /dev/net/tun, since without udev(7)
 * only root can open the real one.
 */
export const withTunDeviceArgv = ({ isRoot }: SandboxMachine, argv: Argv): Argv => {
  if (!isRoot) return argv;
  const device = 'mount -t tmpfs -o mode=755 tmpfs /dev/net && mknod -m 666 /dev/net/tun c 10 200 && exec "$@"';
  return ['unshare', '--mount', 'sh', '-c', device, 'sh', ...asSandboxRoot, ...argv];
};
