#!/bin/sh
# Usage: copy-rootfs.sh FROM STAGING TO
# Copies the directory FROM to TO. The copy is made in the temporary directory STAGING, so TO is never incomplete.
. ../image-helpers.sh
from=$1 staging=$2 to=$3
create_empty_directory "$staging" &&
  cp -a --reflink=auto "$from" "$staging/system" &&
  mv -T "$staging/system" "$to" &&
  rmdir "$staging"
