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

# Usage: print_debugfs_errors [-w] < REQUESTS
# Runs the requests and prints only their errors, since debugfs exits with 0 even if one fails. grep removes its banner.
print_debugfs_errors() {
  debugfs "$@" -f - "$image" 2>&1 > /dev/null | grep -v '^debugfs '
}

# Prints the paths in this directory that the image lacks. Before e2fsprogs 1.41.12, error lines end with CR LF.
list_missing_paths() {
  find . -mindepth 1 -printf 'stat "/%P"\n' | print_debugfs_errors |
    sed -n 's/: File not found by ext2_lookup[[:space:]]*$//p'
}

# These filter a list of paths by whether the image has them.
only_missing() { grep -xF -e "$missing_paths"; }
only_existing() { grep -vxF -e "$missing_paths"; }

print_requests() {
  # The caller's own requests come first.
  cat
  # Never mkdir an existing directory: in e2fsprogs 1.47.0, that corrupts the filesystem.
  find . -mindepth 1 -type d -printf '/%P\n' | only_missing | sed 's/.*/mkdir "&"/'
  # `write` cannot replace a file, so remove the old one first.
  find . -type f -printf '/%P\n' | only_existing | sed 's/.*/rm "&"/'
  # `write` preserves the mode and sets the owner to root. Older debugfs versions write only to the current directory.
  find . -type f -printf 'cd /\ncd "%h"\nwrite "%p" "%f"\n'
}

missing_paths=$(list_missing_paths)
# This is the actual copy.
errors=$(print_requests | print_debugfs_errors -w)
[ -z "$errors" ] || { echo "$errors" >&2; exit 1; }
e2fsck -fn "$image" >&2 || exit 4
rm -rf "$directory"
