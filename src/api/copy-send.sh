#!/bin/sh
# Usage: copy-send.sh PATH
# Writes an archive of a file or directory to stdout. A nonexistent PATH is treated as a glob: /var/log/*.log.
# A final archive containing .lab-copy-end tells copy-receive.sh that the transfer is complete.
options=
# On Red Hat 5, tar(1) does not support these options and only reads sparse format 0.0.
case $(tar --help 2>&1) in
  *--xattrs-include*) options='--xattrs --xattrs-include=user.* --sparse-version=0.0 --no-unquote' ;;
esac

send() {
  [ -e "$1" ] || { echo "$1: no such file or directory" >&2; exit 1; }
  name=$(basename -- "$1") follow=
  # Follow a symlink given by the user, but preserve symlinks inside directories.
  # For a directory, a trailing `/.` has that effect.
  if [ -d "$1" ]; then name=$name/.; else follow=--dereference; fi
  # shellcheck disable=SC2086 # `options` has several words.
  (set -f && tar -c --sparse $options $follow -C "$(dirname -- "$1")" -f - -- "$name")
  # Exit code 1 means that a file, such as a log, changed while it was being read.
  [ $? -le 1 ] || exit 1
}

if [ -e "$1" ]; then
  send "$1"
else
  # With an empty IFS, $1 is expanded as a glob but not split at spaces. `send` needs IFS back to split its options.
  IFS=
  for found in $1; do
    IFS=' '
    send "$found"
  done
fi
marker_directory=$(mktemp -d) && : > "$marker_directory/.lab-copy-end" &&
  tar -c -C "$marker_directory" -f - .lab-copy-end && rm -r "$marker_directory"
