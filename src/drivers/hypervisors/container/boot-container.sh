#!/bin/sh
# Usage: boot-container.sh GUEST
# Boots a container. programs.ts installs this script, the programs that it runs, and its values in one directory.
set -e
name=$1 here=${0%/*}
. "$here/values"

disk=$(sed -n "s/.*<source file='\([^']*\)'.*/\1/p" "/run/cluster-lab/$name.xml" | head -n 1)
home=${disk%.img}
mkdir -p "$home/changes"
cd "$home"
if [ ! -e host ]; then
  # This file has a line "debian RELEASE DIGEST". debugfs prints its version on stderr, and ends with 0 after an error.
  output=$(debugfs -R "cat $IMAGE_MARK" "$disk" 2>&1)
  release=$(echo "$output" | sed -n 's/^debian \([^ ]*\).*/\1/p')
  [ -n "$release" ] || { echo "$output" >&2; exit 1; }
  ln -s "$SYSTEMS/$release" host
fi

# From here on, the arguments are the pairs FROM and TO of gather.sh.
set --
if [ -n "$SHARED_IN_GUEST" ]; then
  mkdir -p "../$SHARED_FILES/changes"
  set -- "$PWD/../$SHARED_FILES/changes" "$SHARED_IN_GUEST"
fi
export INSIDE_BOX=yes
[ ! -e "$SHARES" ] || export WITH_ROOT="perl $here/mount-shares $SHARES $name"
exec sh "$here/gather" "$home/" "$@" -- sh "$here/boot" "$home/" "$name" "$(cat "$here/leave-machine")" "$@"
