#!/bin/sh
# Usage: bind FROM TO
# Binds the file or directory FROM to the path TO, and makes this path.
bind() {
  if [ -d "$1" ]; then mkdir -p "$2"; else { [ -d "${2%/*}" ] || mkdir -p "${2%/*}"; } && : >> "$2"; fi
  mount --bind "$1" "$2"
}
