#!/bin/sh
# Usage: begin_save SNAPSHOTS NAME
# Creates the empty staging directory .new, then the marker of an unfinished save (facts/unfinished-save.ts).
begin_save() {
  rm -rf "$1/.new" && mkdir -p "$1/.new" && printf %s "$2" > "$1/.new/.saving" &&
    sync "$1/.new/.saving" && mv "$1/.new/.saving" "$1"
}
