#!/bin/sh
# Usage: copy-rootfs.sh FROM UNFINISHED TO
# Copies the directory FROM to TO, staging it in UNFINISHED.
. ../image-helpers.sh
empty_directory "$2" && cp -a --reflink=auto "$1" "$2/system" && mv -T "$2/system" "$3" && rmdir "$2"
