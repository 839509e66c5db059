#!/bin/sh
# Usage: copy-into-image.sh IMAGE DIRECTORY
# Copies the files in DIRECTORY into the filesystem image IMAGE, then removes DIRECTORY. Reads additional debugfs(8)
# requests from stdin. Exits with 4 if the filesystem is corrupt.
# The image is never mounted, because its symlinks could point to host files. debugfs resolves them within the
# image.
image=$1 directory=$2

# Replay the journal first, or it could undo these changes later. e2fsck(8) takes 0.3 s and also repairs any damage
# from an interrupted debugfs.
e2fsck -fp "$image" >&2
[ $? -lt 4 ] || exit 4
cd "$directory" || exit

# Prints the errors from debugfs, which exits with 0 even if a request fails. grep removes the version banner.
run_debugfs() { debugfs "$@" -f - "$image" 2>&1 > /dev/null | grep -v '^debugfs '; }

# Write requests must never fail: in e2fsprogs 1.47.0, `mkdir` on an existing directory corrupts the filesystem.
# Check which paths are missing first. Before e2fsprogs 1.41.12, error lines end with CR LF.
missing=$(find . -mindepth 1 -printf 'stat "/%P"\n' | run_debugfs |
  sed -n 's/: File not found by ext2_lookup[[:space:]]*$//p')
errors=$({
  cat
  find . -mindepth 1 -type d -printf '/%P\n' | grep -xF -e "$missing" | sed 's/.*/mkdir "&"/'
  find . -type f -printf '/%P\n' | grep -vxF -e "$missing" | sed 's/.*/rm "&"/'
  # `write` preserves the mode and sets the owner to root. Older debugfs versions write only to the current
  # directory.
  find . -type f -printf 'cd /\ncd "%h"\nwrite "%p" "%f"\n'
} | run_debugfs -w)
[ -z "$errors" ] || { echo "$errors" >&2; exit 1; }
e2fsck -fn "$image" >&2 || exit 4
rm -rf "$directory"
