#!/bin/sh
# Usage: run-in-user-namespace.sh FIRST_ID COUNT COMMAND…
# Runs COMMAND as root in a new user namespace (user_namespaces(7)) with COUNT IDs and no privileges outside it.
# For root, the mapped IDs start at FIRST_ID. For other users, they are the subordinate IDs (subuid(5)).
first_id=$1 count=$2
shift 2
uid=$(id -u) user=$(id -un) parent_namespace=$(readlink /proc/self/ns/user)

# Usage: print_subordinate_range FILE [GETSUBIDS_OPTION]
# Prints the subordinate IDs as three arguments for newuidmap(1), which reports an error if there are none.
# Distributions from before 2022 do not have getsubids(1), so ignore its errors and read FILE as well.
print_subordinate_range() {
  { getsubids ${2:+"$2"} "$user" 2> /dev/null | cut -d ' ' -f 2- | tr ' ' : ; cat "$1"; } |
    awk -F : -v user="$user" -v uid="$uid" -v count="$count" \
      '($1 == user || $1 == uid) && $3 >= count { print 1, $2, $3; exit }'
}

# ID maps must be written from outside the namespace, so this function waits in the background for unshare(1) to
# create it, and COMMAND waits until it is root. unshare --map-auto does the same but requires util-linux 2.38.
write_id_maps() {
  while [ "$(readlink /proc/$$/ns/user)" = "$parent_namespace" ]; do sleep 0.01; done
  if [ "$uid" = 0 ]; then
    echo 0 "$first_id" "$count" > /proc/$$/gid_map && echo 0 "$first_id" "$count" > /proc/$$/uid_map
  else
    # shellcheck disable=SC2046 # A range is three arguments.
    newgidmap $$ 0 "$(id -g)" 1 $(print_subordinate_range /etc/subgid -g) &&
      newuidmap $$ 0 "$uid" 1 $(print_subordinate_range /etc/subuid)
  fi
}
write_id_maps || kill $$ &

# shellcheck disable=SC2016 # The inner shell expands this.
set -- unshare --user sh -c 'until [ "$(id -u)" = 0 ]; do sleep 0.01; done; exec "$@"' sh "$@"
if [ "$uid" = 0 ]; then
  # Ubuntu and kernel.unprivileged_userns_clone=0 exempt a process with CAP_SYS_ADMIN (bit 21), so unshare(1) keeps it.
  # The kernel drops it on entry to the namespace. In an unprivileged container, root does not have it.
  capabilities=$(sed -n 's/^CapEff:[[:space:]]*//p' /proc/$$/status)
  [ $((0x$capabilities >> 21 & 1)) = 0 ] || set -- --inh-caps=+sys_admin --ambient-caps=+sys_admin "$@"
  set -- setpriv --reuid="$first_id" --regid="$first_id" --clear-groups "$@"
fi
exec "$@"
