#!/bin/sh
# Usage: unpack-image.sh IMAGE ARCHIVE ROOT
# Extracts the ext4 IMAGE into the new directory ROOT without mounting it, which would need root. ARCHIVE holds the
# files that debugfs(8) cannot extract (archive-special-files.sh).
. ../../../steps/trees/archive.sh
install -d -m 00755 "$3" && cd "$3" || exit
# debugfs(8) exits with 0 even on error. On success, it prints only its version.
if PATH=$PATH:/usr/sbin:/sbin debugfs -R 'rdump / .' "$1" 2>&1 | grep -v '^debugfs [0-9]' >&2; then exit 1; fi
rmdir lost+found && unpack -f "$2"
