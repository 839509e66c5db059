#!/bin/sh
# A function for other scripts to source.

# Usage: sync_tree DIRECTORY
# Flushes a tree to disk. Without this, a power loss can keep a later rename but leave the files empty.
# A small tree is flushed file by file, so that it does not wait for other programs' data. For a large one, a single
# syncfs(2) is faster.
sync_tree() {
  if [ "$(find "$1" | wc -l)" -gt 1000 ]; then
    sync --file-system "$1"
  else
    find "$1" \( -type f -o -type d \) -exec sync {} +
  fi
}
