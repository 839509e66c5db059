#!/bin/sh
# Usage: copy-receive.sh TARGET PATTERN
# The receiving end of `lab copy`. Unpacks the archives on stdin and moves their files into the directory TARGET, or
# renames a single file to TARGET. If TARGET is a device or a pipe, such as /dev/stdout, the file is written to it.
# The sender may be a hostile guest, so only names matching PATTERN are accepted, with no devices or setuid bits.
# The PATTERN `.` means that the contents of a whole directory were requested, and accepts any name.
target=$1 directory=$1 pattern=$2

is_stream() { [ -c "$1" ] || [ -p "$1" ]; }

# Unpack into a temporary directory on the target's filesystem, so that files can be renamed into place.
[ -d "$target" ] || case $target in
  */) echo "$target: no such directory" >&2 && exit 1 ;;
  *) directory=$(dirname -- "$target") ;;
esac
[ -d "$directory" ] || { echo "$directory: no such directory" >&2; exit 1; }
if is_stream "$target"; then directory=${TMPDIR:-/tmp}; fi
work=$(mktemp -d "$directory/.lab-copy.XXXXXX") || exit
trap 'chmod -R u+rwX "$work"; rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM

attributes=
case $(tar --help 2>&1) in *--xattrs*) attributes=--xattrs ;; esac
mkdir "$work/files"
(umask 0 && tar -x -i --no-same-owner --no-same-permissions $attributes -C "$work/files" -f -) || exit
rm "$work/files/.lab-copy-end" 2> /dev/null || { echo 'the transfer was interrupted' >&2; exit 1; }
[ -z "$(find "$work/files" ! -type f ! -type d ! -type l)" ] || { echo 'cannot copy devices or pipes' >&2; exit 1; }

# Usage: is_requested PATH
is_requested() {
  name=${1##*/}
  if [ "$pattern" = . ]; then return 0; fi
  # copy-send.sh never sends a top-level symlink.
  if [ -L "$1" ]; then return 1; fi
  if [ "$name" = "$pattern" ]; then return 0; fi
  # As in the shell, a wildcard matches a hidden file only if the pattern also starts with a dot.
  if [ "${name#.}" != "$name" ] && [ "${pattern#.}" = "$pattern" ]; then return 1; fi
  # shellcheck disable=SC2254 # It is a pattern.
  case $name in
    $pattern) return 0 ;;
    *) return 1 ;;
  esac
}

# Usage: install_file FROM TO
install_file() {
  from=$1 to=$2
  if [ -d "$from" ] && [ -e "$to" ]; then
    # Merge the directories, replacing any symlinks.
    cp -aT --no-preserve=ownership --remove-destination -- "$from" "$to"
  elif [ "$to" = "$target" ] && is_stream "$to"; then
    cat -- "$from" >> "$to"
  else
    # Keep the replaced file's owner, since a service may need to read it. Only root can change ownership.
    if [ -f "$to" ] && [ ! -L "$to" ] && [ "$(id -u)" = 0 ]; then
      chown --reference="$to" -- "$from" || return
    fi
    mv -fT -- "$from" "$to"
  fi
}

count=$(find "$work/files" -mindepth 1 -maxdepth 1 -printf x | wc -c)
if [ ! -d "$target" ] && [ "$pattern" = . ]; then
  install_file "$work/files" "$target"
  exit
fi
[ -d "$target" ] || [ "$count" -le 1 ] || { echo "$target: no such directory" >&2; exit 1; }
for file in "$work"/files/* "$work"/files/.[!.]* "$work"/files/..?*; do
  [ -e "$file" ] || [ -L "$file" ] || continue
  is_requested "$file" || { echo "rejected ${file##*/}: it was not requested" >&2; exit 1; }
  destination=$target
  if [ -d "$target" ]; then destination=$target/${file##*/}; fi
  install_file "$file" "$destination" || exit
done
