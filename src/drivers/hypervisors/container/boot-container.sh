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
rm -rf changes/.cluster-lab
if [ ! -e host ]; then
  # This file has a line "debian RELEASE DIGEST". debugfs prints its version on stderr, and ends with 0 after an error.
  output=$(debugfs -R "cat $IMAGE_MARK" "$disk" 2>&1)
  release=$(echo "$output" | sed -n 's/^debian \([^ ]*\).*/\1/p')
  [ -n "$release" ] || { echo "$output" >&2; exit 1; }
  ln -s "$SYSTEMS/$release" host
fi

# lab writes the files of a guest into the directory `files`. Hand over those that are newer than the container's last
# ones. apply.sh copies them later, inside of the container, because links there could lead to files of the host.
[ ! -e changes/var/lib/cluster-lab ] || newer='-newer ../changes/var/lib/cluster-lab'
mkdir -p changes/.cluster-lab/files
# shellcheck disable=SC2086 # $newer is two arguments, or none.
(cd files && find . -type f $newer -exec cp -a --parents -t ../changes/.cluster-lab/files {} +)
cp "$here/apply" changes/.cluster-lab
[ ! -e "/run/cluster-lab/$name.joins" ] || mv "/run/cluster-lab/$name.joins" changes/.cluster-lab/joins

# From here on, the arguments are the pairs FROM and TO of gather.sh.
set --
if [ -n "$SHARED_IN_GUEST" ]; then
  mkdir -p "../$SHARED_FILES/changes"
  set -- "$PWD/../$SHARED_FILES/changes" "$SHARED_IN_GUEST"
fi
export INSIDE_BOX=yes
exec sh "$here/gather" "$home/" "$@" -- sh "$here/boot" "$home/" "$name" "$(cat "$here/leave-machine")" "$@"
