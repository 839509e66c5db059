import { CommandFailed, Refused } from '../model/errors.ts';
import type { Argv, Host } from '../model/host.ts';

/** The exit code of the script if another user could redirect the path. */
export const unsafePath = 46;

/**
 * Writes stdin to a file: `sh -c SCRIPT sh PATH MODE BYTES`. BYTES is the length of stdin. The script needs POSIX sh,
 * the coreutils of 2007 and LC_ALL=C.
 *
 * - The script writes a temporary file and renames it after the data is on disk. It creates this file with O_EXCL
 *   (noclobber), and nobody else can read it.
 * - If lab dies, stdin ends early. So the script compares the size.
 * - sync(1) accepts directories since coreutils 8.24. Older versions sync everything.
 * - If PATH is a link, the script replaces the link itself, even if the link leads to a directory (mv -T).
 * - A user who can rename a directory of PATH could redirect the file. So each directory must belong to root or to the
 *   current user, and nobody else may write to it (except the groups of these two), unless it is sticky like /tmp. The script checks this for PATH as
 *   given and with links resolved, before it creates anything.
 * - The first line of stat is that of /proc/self/, which belongs to the current user and group. So the script learns who they are.
 *
 * The script drops the errors of stat(1), because the last directories of the path may not exist yet.
 */
export const writeScript = `set -e
path=$1 mode=$2 bytes=$3
dir=\${path%/*}
[ -n "$dir" ] || dir=/
existing=$dir
while [ ! -d "$existing" ]; do
  existing=\${existing%/*}
  [ -n "$existing" ] || existing=/
done
cd -P "$existing"
set -- /
for way in "$dir" "$PWD"; do
  left=\${way#/}/ walked=
  while [ -n "$left" ]; do
    walked=$walked/\${left%%/*} left=\${left#*/}
    set -- "$@" "$walked"
  done
done
stat -c '%u %g %A %n' /proc/self/ "$@" 2> /dev/null | {
  read -r me mine rest
  while read -r owner group bits name; do
    why=
    case $owner in 0 | "$me") ;; *) why="belongs to user $owner" ;; esac
    case $bits in
    d????????[tT]) ;;
    d???????w?) why='can be written by everybody' ;;
    d????w???*) case $group in 0 | "$mine") ;; *) why="can be written by group $group" ;; esac ;;
    esac
    [ -z "$why" ] || { echo "$name $why" >&2; exit ${unsafePath}; }
  done
}
[ -d "$dir" ] || (umask 022; mkdir -p "$dir")
temp="$dir/.lab.$$.tmp"
trap 'rm -f "$temp"' EXIT
if [ -e "$temp" ] || [ -L "$temp" ]; then rm -f "$temp"; fi
(umask 077
set -C
dd bs=64k conv=fsync > "$temp")
[ "$(stat -c %s "$temp")" = "$bytes" ]
chmod "$mode" "$temp"
mv -fT "$temp" "$path"
trap - EXIT
sync "$dir"
`;

/** Writes a file on a host. @throws Refused if another user could redirect the path; CommandFailed */
export async function writeFile(
  host: Pick<Host, 'name' | 'run'>,
  path: string,
  bytes: Uint8Array,
  mode: number,
  midway?: () => void,
): Promise<void> {
  const argv: Argv = ['sh', '-c', writeScript, 'sh', path, mode.toString(8), String(bytes.length)];
  const { code, stderr } = await host.run(argv, { input: bytes, midway });
  if (code === unsafePath)
    throw new Refused(
      `on ${host.name}: ${path} was not written: ${stderr.trim()}`,
      'another user could redirect this path: make its directories writable for root alone (chown, chmod go-w), or choose another path',
    );
  if (code !== 0) throw new CommandFailed({ host: host.name, argv: ['write', path], code, stderr });
}
