#!/bin/sh
# Usage: copy-into-image.sh IMAGE DIRECTORY
# Copies the files in DIRECTORY into the file system IMAGE, and removes the directory. stdin contains more requests for
# debugfs(8). The exit code is 4 if the file system is damaged.
# lab does not mount the file system, because links in it could lead to files of the host. debugfs follows links only
# inside of the image.
image=$1 directory=$2

# Replay the journal first, because it could undo the changes later. e2fsck(8) also repairs what a killed debugfs left.
# It needs 0.3 s.
e2fsck -fp "$image" >&2
[ $? -lt 4 ] || exit 4
cd "$directory" || exit

# Prints the error messages of debugfs, which exits with 0 even if a request fails. grep drops its version.
ask() { debugfs "$@" -f - "$image" 2>&1 > /dev/null | grep -v '^debugfs '; }

# No request that writes may fail: in e2fsprogs 1.47.0, `mkdir` of an existing directory damages the file system.
# So read first which paths are missing.
missing=$(find . -mindepth 1 -printf 'stat "/%P"\n' | ask | sed -n 's/: File not found by ext2_lookup *$//p')
errors=$({
  cat
  find . -mindepth 1 -type d -printf '/%P\n' | grep -xF -e "$missing" | sed 's/.*/mkdir "&"/'
  find . -type f -printf '/%P\n' | grep -vxF -e "$missing" | sed 's/.*/rm "&"/'
  # `write` copies the mode of a file, and gives the file to root. An old debugfs writes only to its current directory.
  find . -type f -printf 'cd /\ncd "%h"\nwrite "%p" "%f"\n'
} | ask -w)
[ -z "$errors" ] || { echo "$errors" >&2; exit 1; }
e2fsck -fn "$image" >&2 || exit 4
rm -rf "$directory"
