import { quote } from '../hosts/quote.ts';
import type { Machine } from '../lab/lab.ts';
import type { Argv } from '../model/host.ts';

/** The command line that runs the same command of lab as root, for hints. src/cli/called.ts replaces `sudo lab` by what the user must type. */
export const sudoLab = () => quote(['sudo', 'lab', ...process.argv.slice(2)]);

/** A box has users with ids from 0 to 65535. */
const userCount = 65_536;

/**
 * If root runs lab, user 0 of a box has this id on the machine, user 1 has the next id, and so on. These ids are the last ones that systemd
 * keeps for containers (systemd.io/UIDS-GIDS), so no user and no file of the machine has them. If user 0 of a box had the id 0 on the
 * machine, the box could write sysctls and all files of root.
 */
const firstId = 0x7000_0000 - userCount;

/** Starts a program with the id `firstId`. In a box that root started, this user is root. On the machine, it is an ordinary user. */
const asBoxRoot = ['setpriv', `--reuid=${firstId}`, `--regid=${firstId}`, '--clear-groups'];

/**
 * Runs a command in a new user namespace (user_namespaces(7)). The user is root there, and nowhere else. The other users of the namespace
 * get the subordinate ids of the user (subuid(5)) from newuidmap(1). The script also reads /etc/subuid, because distributions before 2022
 * have no getsubids(1). For the same reason, it drops the errors of getsubids. If it finds no ids, newuidmap reports that.
 *
 * Only a process outside of the namespace can write the ids. So `map` waits in the background until unshare(1) has made the namespace, and
 * the command waits until it is root. unshare --map-auto does the same, but only since util-linux 2.38.
 */
const script = `uid=$(id -u) name=$(id -un) outside=$(readlink /proc/self/ns/user)
range() {
  { getsubids $2 "$name" 2> /dev/null | cut -d ' ' -f 2- | tr ' ' : ; cat "$1"; } |
    awk -F : -v name="$name" -v uid="$uid" '($1 == name || $1 == uid) && $3 >= 65536 { print 1, $2, $3; exit }'
}
map() {
  while [ "$(readlink /proc/$$/ns/user)" = "$outside" ]; do sleep 0.01; done
  if [ "$uid" = 0 ]; then
    echo 0 ${firstId} ${userCount} > /proc/$$/gid_map && echo 0 ${firstId} ${userCount} > /proc/$$/uid_map
  else
    newgidmap $$ 0 "$(id -g)" 1 $(range /etc/subgid -g) && newuidmap $$ 0 "$uid" 1 $(range /etc/subuid)
  fi || kill $$
}
map &
[ "$uid" = 0 ] && as='${asBoxRoot.join(' ')}' || as=
exec $as unshare --user sh -c 'until [ "$(id -u)" = 0 ]; do sleep 0.01; done; exec "$@"' sh "$@"`;

export const inUserNamespace = (argv: Argv): Argv => ['sh', '-c', script, 'sh', ...argv];

/** Runs a command as root, with mounts of its own. They end with the command, and no other program can keep them busy. */
export const withOwnMounts = ({ isRoot }: Pick<Machine, 'isRoot'>, argv: Argv): Argv =>
  isRoot ? ['unshare', '--mount', ...argv] : inUserNamespace(['unshare', '--mount', ...argv]);

/**
 * Removes a directory that may contain files of the users of a box. Only those files need a user namespace. The errors of the first rm(1) are
 * dropped, because the second one reports what really stays.
 */
export function removal(machine: Pick<Machine, 'isRoot'>, directory: string): Argv {
  const remove: Argv = ['rm', '-rf', '--one-file-system', directory];
  if (machine.isRoot) return remove;
  return ['sh', '-c', `${quote(remove)} 2> /dev/null || exec "$@"`, 'sh', ...inUserNamespace(remove)];
}

/**
 * The shell function `to_box DIRECTORY` gives the files in a directory to the boxes of root: it adds `firstId` to the ids of their owners.
 * So a file of user 5 belongs to user 5 of a box. The function skips files that belong to boxes already. chown(1) removes the setuid bit of
 * programs, so the function sets their modes again.
 */
const toBox = `to_box() {
  programs=$(find "$1" -mindepth 1 -type f -uid -${userCount} -perm /6000 -printf '%m %p\\n')
  find "$1" -mindepth 1 -uid -${userCount} -printf '%U %G\\n' | sort -u | while read -r uid gid; do
    find "$1" -mindepth 1 -uid "$uid" -gid "$gid" -exec chown -h "$((uid + ${firstId})):$((gid + ${firstId}))" {} +
  done
  [ -z "$programs" ] || printf '%s\\n' "$programs" | while read -r mode path; do chmod "$mode" "$path"; done
}
`;

/**
 * The commands that give the files in a directory to root's boxes. An ordinary user needs none: lab builds that user's images in a user
 * namespace, so the files have the right owners already.
 */
export const toBoxes = ({ isRoot }: Machine, directory: string): readonly Argv[] =>
  isRoot ? [['sh', '-c', `${toBox}to_box "$1"`, 'sh', directory]] : [];

/**
 * A script with which root gives a box the files in the current directory, and the cgroup of this process. The directory itself still belongs to
 * root, because lab also writes there. Only the group of the box may enter it, because the setuid programs of guests would make any user root of the box.
 * The script changes the system in `host` too, if it belongs to root because an older version of lab built it.
 */
export const givenToBox = `${toBox}chgrp ${firstId} . && chmod 710 . || exit
mkdir -p root work
to_box .
[ "$(stat -c %u host/root)" != 0 ] || to_box host/
own=$(sed -n 's/^0:://p' /proc/self/cgroup)
for cgroup in /sys/fs/cgroup /sys/fs/cgroup/unified; do
  [ ! -f "$cgroup$own/cgroup.procs" ] || chown ${firstId}:${firstId} "$cgroup$own" "$cgroup$own"/cgroup.*
done
`;

/**
 * Runs slirp4netns(1), or another program that makes a network card in a box. If root runs lab, the program runs as an ordinary user,
 * because guests could attack it. On a machine without udev(7), only root may open /dev/net/tun. So the program gets its own device.
 */
export const withTun = ({ isRoot }: Machine, argv: Argv): Argv => {
  if (!isRoot) return argv;
  const device = 'mount -t tmpfs -o mode=755 tmpfs /dev/net && mknod -m 666 /dev/net/tun c 10 200 && exec "$@"';
  return ['unshare', '--mount', 'sh', '-c', device, 'sh', ...asBoxRoot, ...argv];
};
