#!/bin/sh
# Usage: in-user-namespace.sh FIRST_ID COUNT COMMAND…
# Runs COMMAND in a new user namespace (user_namespaces(7)) with COUNT users. The user is root there, and nowhere else.
# If root runs this script, the ids begin with FIRST_ID. For an ordinary user, they are the subordinate ids (subuid(5)).
first_id=$1 count=$2
shift 2
uid=$(id -u) name=$(id -un) outside=$(readlink /proc/self/ns/user)

# Usage: range FILE [OPTION]
# Prints the subordinate ids as three arguments for newuidmap(1). If there are none, newuidmap reports that.
# Distributions before 2022 have no getsubids(1). So the function drops its errors, and also reads FILE.
range() {
  { getsubids ${2:+"$2"} "$name" 2> /dev/null | cut -d ' ' -f 2- | tr ' ' : ; cat "$1"; } |
    awk -F : -v name="$name" -v uid="$uid" -v count="$count" \
      '($1 == name || $1 == uid) && $3 >= count { print 1, $2, $3; exit }'
}

# Only a process outside of the namespace can write the ids. So `map` waits in the background until unshare(1) has made
# the namespace, and COMMAND waits until it is root. unshare --map-auto does the same, but only since util-linux 2.38.
map() {
  while [ "$(readlink /proc/$$/ns/user)" = "$outside" ]; do sleep 0.01; done
  if [ "$uid" = 0 ]; then
    echo 0 "$first_id" "$count" > /proc/$$/gid_map && echo 0 "$first_id" "$count" > /proc/$$/uid_map
  else
    # shellcheck disable=SC2046 # A range is three arguments.
    newgidmap $$ 0 "$(id -g)" 1 $(range /etc/subgid -g) && newuidmap $$ 0 "$uid" 1 $(range /etc/subuid)
  fi || kill $$
}
map &
# shellcheck disable=SC2016 # The inner shell expands this.
set -- unshare --user sh -c 'until [ "$(id -u)" = 0 ]; do sleep 0.01; done; exec "$@"' sh "$@"
[ "$uid" != 0 ] || set -- setpriv --reuid="$first_id" --regid="$first_id" --clear-groups "$@"
exec "$@"
