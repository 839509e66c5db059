#!/bin/sh
# Usage: copy-sandbox.sh FROM TO SNAPSHOTS SNAPSHOT
# Copies the directory FROM of a running sandbox host with container guests to the new directory TO. Only SNAPSHOT
# is copied from the host's SNAPSHOTS directory, and the new guests are empty until it is restored.
# The `host` and `layers` symlinks still point into FROM, so both hosts share the same root filesystems.
. ../../steps/trees/archive.sh
from=$1 to=$2 snapshots=changes$3 snapshot=$4
mkdir -p "${to%/*}" && mkdir -m 700 "$to" || exit
pack --warning=none -C "$from" -f "$to/copy.tar" "$snapshots/$snapshot" \
  --anchored --no-wildcards-match-slash \
  --exclude="$snapshots/*" --exclude='systems/*/*' --exclude='images/*/changes/*' --exclude='images/*/work/*' \
  systems host layers changes images
# Exit code 1 means that a file changed during the copy, which is expected for logs.
[ $? -le 1 ] && unpack -C "$to" -f "$to/copy.tar" && rm "$to/copy.tar"
