#!/bin/sh
# A function for the scripts that save snapshots, which source this file.

# Usage: begin_save SNAPSHOTS_DIRECTORY SNAPSHOT_NAME
# Creates the empty staging directory `.new` for a snapshot, and the marker file `.saving`, which holds its name.
# If the save is interrupted, the marker tells the next run to resume the guests (facts/unfinished-save.ts).
begin_save() {
  staging=$1/.new marker=$1/.saving
  rm -rf "$staging" && mkdir -p "$staging" || return
  # Write the marker under a temporary name, so that it is never seen empty, even after a power loss.
  printf %s "$2" > "$staging/.saving" && sync "$staging/.saving" || return
  mv "$staging/.saving" "$marker"
}
