import { randomBytes } from 'node:crypto';
import { dirname, join } from 'node:path/posix';
import type { Argv, Host, Reader } from '../../model/host.ts';
import { inUserNamespace } from '../namespaces.ts';
import type { BoxPaths } from './paths.ts';
import { boxCommand, inOwnCgroup } from './start.ts';
import { endBox } from './stop.ts';

/**
 * Makes the directory $1 of a box and its empty system $2, runs the other arguments there, and prints what they wrote. The script removes
 * both directories itself, so that nothing stays if lab is killed.
 *
 * It first runs a copy of env(1) from the system, because a cache on a disk with `noexec` does not let programs run, and mmdebstrap(1) runs some there.
 */
const trial = `${endBox}box=$1 system=$2
shift 2
trap 'end_box "$box/"; rm -rf --one-file-system "$box" "$system"' EXIT
trap exit TERM HUP
exec 2>&1
mkdir -m 700 "$box" "$system" && mkdir "$box/changes" "$system/root" && ln -s "$system" "$box/host" || exit
cd "$system/root" && mkdir proc sys run tmp dev || exit
cp "$(command -v env)" "$system/env" && "$system/env" true || exit
cd "$box" && "$@"
[ ! -e console.log ] || cat console.log`;

const timeoutMs = 120_000;

/**
 * Runs a command in a user namespace that has only the ids of the user, so it needs neither newuidmap(1) nor subordinate ids. The
 * user's group becomes the group tty (5), because the box mounts its terminals with this group.
 */
const withOwnIdOnly = (argv: Argv): Argv => ['unshare', '--user', '--map-user=0', '--map-group=5', ...argv];

/** The path itself if it exists, else the nearest directory above it that exists. */
export async function nearestExisting(host: Reader, path: string): Promise<string> {
  return (await host.stat(path)) ? path : nearestExisting(host, dirname(path));
}

/**
 * Starts an empty box in the same way as the real one, on the same disks, and removes it. Each trial has directories of its own, and makes
 * no others, because it runs before lab has the lock.
 * @param isPrepared false if the user still lacks packages, ids or a cgroup. The box of an ordinary user then starts without them
 * @returns the first line of the error if the machine cannot start boxes. Undefined if it can
 */
export async function whyNoBox(host: Host, paths: BoxPaths, isPrepared: boolean): Promise<string | undefined> {
  const { state, cache, machine } = paths;
  const newDirectoryNear = async (path: string) =>
    join(await nearestExisting(host, path), `lab-trial-${randomBytes(6).toString('hex')}`);
  const [box, system] = await Promise.all([newDirectoryNear(dirname(state)), newDirectoryNear(cache)]);
  const start =
    isPrepared || machine.isRoot
      ? ['sh', '-c', inOwnCgroup, `${box}/`, ...boxCommand(box, 'trial', [], inUserNamespace, machine.isRoot)]
      : boxCommand(box, 'trial', [], withOwnIdOnly);
  const { code, stdout, stderr, timedOut } = await host.run(['sh', '-c', trial, 'sh', box, system, ...start], {
    timeoutMs,
  });
  // An empty box writes `ready` before it ends (boot-in-namespaces.ts).
  if (/^ready$/m.test(stdout)) return undefined;
  if (timedOut) return `an empty box did not end within ${timeoutMs / 1000} s`;
  return `${stdout}${stderr}`.trim().split('\n')[0] || `an empty box ended with exit code ${code}, and printed nothing`;
}
