#!/bin/sh
# Usage: boot-container.sh GUEST
# Boots a container. programs.ts installs this script alongside its helper programs and the `values` file.
set -e
name=$1 here=${0%/*}
. "$here/values"

disk=$(sed -n "/<source file=/{s/.*<source file='\([^']*\)'.*/\1/p;q}" "/run/cluster-lab/$name.xml")
home=${disk%.img}
mkdir -p "$home/changes"
cd "$home"

# From here on, the positional parameters are the FROM and TO pairs for gather-mounts.pl.
set --
if [ -n "$SHARED_IN_GUEST" ]; then
  mkdir -p "../$SHARED_FILES/changes"
  set -- "$PWD/../$SHARED_FILES/changes" "$SHARED_IN_GUEST"
fi
export INSIDE_BOX=yes
[ ! -e "$SHARES" ] || export WITH_ROOT="perl $here/mount-shares $SHARES $name"
host_name=$(printf %s "$name" | tr _ -)
exec perl "$here/gather.pl" "$home/" "$@" -- perl "$here/boot.pl" "$home/" "$host_name" "$@"
