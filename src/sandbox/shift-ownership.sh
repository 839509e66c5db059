#!/bin/sh

# Usage: find_below DIRECTORY EXPRESSION…
# Runs find(1) under DIRECTORY. Skips ./systems, whose images are large and already have the right owners.
find_below() {
  top=$1
  shift
  find "$top" -mindepth 1 -path ./systems -prune -o "$@"
}

# Usage: to_box FIRST_ID COUNT DIRECTORY
# Shifts file ownership into the ID range of root's sandboxes by adding FIRST_ID, so a file owned by UID 5 ends up
# owned by the sandbox's UID 5. Files with a UID of COUNT or higher have already been shifted and are skipped.
# On error, it processes the remaining files before failing.
to_box() {
  failed=0
  # chown(1) clears the setuid bit, so restore the mode. File names may contain newlines and are never piped.
  # A program with several hard links is shifted only once.
  # shellcheck disable=SC2016 # The inner shell expands this.
  give='for path; do set -- $(stat -c "%u %g %a" "$path")
    [ "$1" -lt "$0" ] || continue
    chown "$(($1 + $0)):$(($2 + $0))" "$path" && chmod "$3" "$path" || exit; done'
  find_below "$3" -type f -uid "-$2" -perm /6000 -exec sh -c "$give" "$1" {} + || failed=1
  for owner in $(find_below "$3" -uid "-$2" -printf '%U:%G\n' | sort -u); do
    uid=${owner%:*} gid=${owner#*:}
    find_below "$3" -uid "$uid" -gid "$gid" -exec chown -h "$((uid + $1)):$((gid + $1))" {} + || failed=1
  done
  return "$failed"
}
