#!/bin/sh
# Usage: boot-container.sh GUEST
# Boots a container, from within its new namespaces. programs.ts installs this script alongside its helper programs and
# the file `values`, which sets:
#   SHARED_IN_GUEST   where the guests mount their common directory, or nothing if they have none
#   SHARED_FILES      the name of that directory on the host, next to the guests' own directories
#   SHARES            the path of the file that lists the user's `mounts`, if there are any
set -e
name=$1 scripts=${0%/*}
. "$scripts/values"

disk=$(sed -n "/<source file=/{s/.*<source file='\([^']*\)'.*/\1/p;q}" "/run/cluster-lab/$name.xml")
# The guest's directory is named after its domain's placeholder disk. `changes` is its root filesystem's writable layer.
directory=${disk%.img}
mkdir -p "$directory/changes"
cd "$directory"

# From here on, the positional parameters are bind mounts, as pairs of a path on the host and a path in the guest.
set --
if [ -n "$SHARED_IN_GUEST" ]; then
  mkdir -p "../$SHARED_FILES/changes"
  set -- "$PWD/../$SHARED_FILES/changes" "$SHARED_IN_GUEST"
fi
export IS_CONTAINER=yes
if [ -e "$SHARES" ]; then export PRE_BOOT_HOOK="perl $scripts/mount-shares $SHARES $name"; fi
host_name=$(printf %s "$name" | tr _ -)
# gather.pl (gather-mounts.pl) collects the host side of each mount, then runs boot.pl, which attaches them to the
# guest's root filesystem and starts systemd. The directory argument only lets lab find these processes.
exec perl "$scripts/gather.pl" "$directory/" "$@" -- perl "$scripts/boot.pl" "$directory/" "$host_name" "$@"
