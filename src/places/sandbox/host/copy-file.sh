#!/bin/sh
# Usage: copy-file.sh FROM TO
# Copies a file, replacing TO atomically.
mkdir -p "${2%/*}"
cp --preserve=timestamps --reflink=auto --sparse=always "$1" "$2.new" && mv "$2.new" "$2" && exit
rm -f "$2.new"
exit 1
