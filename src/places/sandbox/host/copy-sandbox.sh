#!/bin/sh
# Usage: copy-sandbox.sh FROM TO SNAPSHOTS SNAPSHOT
# Clones a running sandbox with container guests, so that tests can run on several clusters in parallel. FROM is the
# sandbox's directory, and TO is the new one. SNAPSHOTS is the absolute path of the snapshots inside the sandbox.
# The guests' current files are left out. Only SNAPSHOT is copied, and the new guests are empty until it is restored.
# The sandbox's directory holds:
#   changes        the writable layer of its root filesystem, which includes the snapshots
#   host, layers   symlinks to the read-only layers. They still point into FROM, so both sandboxes share those.
#   systems        a directory for each read-only layer. Only the empty directories are copied.
#   images         a directory for each guest, with its files in `changes` and `work`
. ../../../steps/trees/archive.sh
from=$1 to=$2 snapshots_in_layer=changes$3 snapshot=$4
mkdir -p "${to%/*}" && mkdir -m 700 "$to" || exit
# Each --exclude applies only to the names after it, so the one snapshot is included and the others are not.
pack --warning=none -C "$from" -f "$to/copy.tar" "$snapshots_in_layer/$snapshot" \
  --anchored --no-wildcards-match-slash \
  --exclude="$snapshots_in_layer/*" --exclude='systems/*/*' \
  --exclude='images/*/changes/*' --exclude='images/*/work/*' \
  systems host layers changes images
# Exit code 1 means that a file changed during the copy, which is expected for logs.
[ $? -le 1 ] && unpack -C "$to" -f "$to/copy.tar" && rm "$to/copy.tar"
