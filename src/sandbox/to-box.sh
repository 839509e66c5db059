#!/bin/sh

# Usage: find_below DIRECTORY EXPRESSION…
# Runs find(1) below DIRECTORY. It skips ./systems, because the images of a lab have their owners, and many files.
find_below() {
  top=$1
  shift
  find "$top" -mindepth 1 -path ./systems -prune -o "$@"
}

# Usage: to_box FIRST_ID COUNT DIRECTORY
# Gives the files in a directory to the boxes of root: adds FIRST_ID to the ids of their owners. So a file of user 5
# belongs to user 5 of a box. The function skips files with an id of COUNT or more, which belong to boxes already.
# After an error, it goes on with the other files, and then fails.
to_box() {
  failed=0
  # chown(1) removes the setuid bit of a program. No name passes through a pipe, because it may contain a newline.
  # A program with several hard links gets its new owner only once.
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
