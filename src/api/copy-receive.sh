#!/bin/sh
# Usage: copy-receive.sh TARGET PATTERN
# Unpacks the archives on stdin and moves their files into the directory TARGET, or renames a single file to TARGET.
# The sender may be a hostile guest, so only names matching PATTERN are accepted, with no devices or setuid bits.
target=$1 directory=$1 pattern=$2
[ -d "$target" ] || case $target in
  */) echo "$target: no such directory" >&2 && exit 1 ;;
  *) directory=$(dirname -- "$target") ;;
esac
[ -d "$directory" ] || { echo "$directory: no such directory" >&2; exit 1; }
[ ! -c "$target" ] && [ ! -p "$target" ] || directory=${TMPDIR:-/tmp}
work=$(mktemp -d "$directory/.lab-copy.XXXXXX") || exit
trap 'chmod -R u+rwX "$work"; rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM

attributes=
case $(tar --help 2>&1) in *--xattrs*) attributes=--xattrs ;; esac
mkdir "$work/files"
(umask 0 && tar -x -i --no-same-owner --no-same-permissions $attributes -C "$work/files" -f -) || exit
rm "$work/files/.lab-copy-end" 2> /dev/null || { echo 'the transfer was interrupted' >&2; exit 1; }
[ -z "$(find "$work/files" ! -type f ! -type d ! -type l)" ] || { echo 'cannot copy devices or pipes' >&2; exit 1; }

# copy-send.sh never sends a top-level symlink, and its wildcards do not match hidden files.
is_requested() {
  [ "$pattern" != . ] || return 0
  [ ! -L "$1" ] || return
  case ${1##*/} in "$pattern") return 0 ;; .*) [ "${pattern#.}" != "$pattern" ] || return ;; esac
  # shellcheck disable=SC2254 # It is a pattern.
  case ${1##*/} in $pattern) ;; *) return 1 ;; esac
}

# cp(1) replaces symlinks and merges directories.
install_file() {
  if [ -d "$1" ] && [ -e "$2" ]; then
    cp -aT --no-preserve=ownership --remove-destination -- "$1" "$2"
  elif [ "$2" = "$target" ] && { [ -c "$2" ] || [ -p "$2" ]; }; then
    cat -- "$1" >> "$2"
  else
    # Keep the replaced file's owner, since a service may need to read it. Only root can change ownership.
    [ ! -f "$2" ] || [ -L "$2" ] || [ "$(id -u)" != 0 ] || chown --reference="$2" -- "$1" || return
    mv -fT -- "$1" "$2"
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
