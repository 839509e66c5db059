#!/bin/sh
# When root starts a sandbox, its user namespace maps IDs 0 to COUNT - 1 to the machine's IDs from FIRST_ID upwards
# (user_namespaces(7)). Its files need owners in that range.

# Usage: find_files DIRECTORY EXPRESSION…
# Runs find(1) under DIRECTORY. Skips ./systems, whose images are large and already have the right owners.
find_files() {
  top=$1
  shift
  find "$top" -mindepth 1 -path ./systems -prune -o "$@"
}

# Usage: shift_ownership FIRST_ID COUNT DIRECTORY
# Adds FIRST_ID to each file's UID and GID, so a file owned by UID 5 ends up owned by the sandbox's UID 5. Files with a
# UID of COUNT or higher have already been shifted and are skipped. On error, it processes the remaining files before
# failing.
shift_ownership() {
  offset=$1 unshifted_uids=-$2 directory=$3 has_failed=0

  # chown(1) clears the setuid and setgid bits, so these programs need their mode restored. File names may contain
  # newlines and are never piped. A program with several hard links is shifted only once.
  # shellcheck disable=SC2016 # The inner shell expands this.
  shift_programs='offset=$0
    for path; do
      set -- $(stat -c "%u %g %a" "$path")
      uid=$1 gid=$2 mode=$3
      [ "$uid" -lt "$offset" ] || continue
      chown "$((uid + offset)):$((gid + offset))" "$path" && chmod "$mode" "$path" || exit
    done'
  find_files "$directory" -type f -uid "$unshifted_uids" -perm /6000 -exec sh -c "$shift_programs" "$offset" {} + ||
    has_failed=1

  for owner in $(find_files "$directory" -uid "$unshifted_uids" -printf '%U:%G\n' | sort -u); do
    uid=${owner%:*} gid=${owner#*:}
    find_files "$directory" -uid "$uid" -gid "$gid" -exec chown -h "$((uid + offset)):$((gid + offset))" {} + ||
      has_failed=1
  done
  return "$has_failed"
}
