#!/bin/sh
# Usage: boot-container.sh GUEST
# Boots a container. programs.ts installs this script alongside its helper programs and the `values` file.
set -e
name=$1 scripts=${0%/*}
. "$scripts/values"

disk=$(sed -n "/<source file=/{s/.*<source file='\([^']*\)'.*/\1/p;q}" "/run/cluster-lab/$name.xml")
directory=${disk%.img}
mkdir -p "$directory/changes"
cd "$directory"

# From here on, the positional parameters are the FROM and TO pairs for gather-mounts.pl (installed as gather.pl).
set --
if [ -n "$SHARED_IN_GUEST" ]; then
  mkdir -p "../$SHARED_FILES/changes"
  set -- "$PWD/../$SHARED_FILES/changes" "$SHARED_IN_GUEST"
fi
export IS_CONTAINER=yes
if [ -e "$SHARES" ]; then export PRE_BOOT_HOOK="perl $scripts/mount-shares $SHARES $name"; fi
host_name=$(printf %s "$name" | tr _ -)
exec perl "$scripts/gather.pl" "$directory/" "$@" -- perl "$scripts/boot.pl" "$directory/" "$host_name" "$@"
