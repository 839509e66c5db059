#!/bin/sh
# Usage: copy-into-image.sh IMAGE DIRECTORY
# Copies the files in DIRECTORY into the filesystem image IMAGE, then removes DIRECTORY. Reads additional debugfs(8)
# requests from stdin. IMAGE may end with ?offset=BYTES. Exits with 4 if the filesystem needs manual repair.
# It first recovers from a power loss or an interrupted copy. If DIRECTORY does not exist, it does nothing else.
# The image is never mounted, because its symlinks could point to host files. debugfs resolves them within the
# image.
image=$1 directory=$2

# Holds the files during the copy, so that the next run can finish it. They may be the only copy of a user's lines.
unfinished=$directory.unfinished

# Usage: read_superblock FIELD
read_superblock() {
  debugfs -c -R 'stats -h' "$image" 2> /dev/null | sed -n "s/^$1: *//p"
}

# Usage: print_debugfs_errors [-w] < REQUESTS
# Runs the requests and prints only their errors, since debugfs exits with 0 even if one fails. grep removes its banner.
print_debugfs_errors() {
  { debugfs "$@" -f - "$image" > /dev/null || echo "debugfs: exit code $?"; } 2>&1 | grep -v '^debugfs '
}

# Usage: modify_image < REQUESTS
modify_image() {
  errors=$(print_debugfs_errors -w)
  [ -z "$errors" ] || { echo "$errors" >&2; return 1; }
}

# Usage: run_e2fsck -p|-y
run_e2fsck() {
  e2fsck -f "$1" "$image" >&2
  code=$?
  [ $code -lt 4 ] || { [ $code -lt 8 ] && exit 4; exit 1; }
}

# After a replay, e2fsck reopens the image without its offset and crashes, before it has cleared the recovery flag.
# Its exit code therefore means nothing. The journal shows whether the replay is complete.
replay_journal() {
  read_superblock 'Filesystem features' | grep -q needs_recovery || return 0
  # shellcheck disable=SC3045 # dash and bash have -c.
  output=$(exec 2>&1; ulimit -c 0; e2fsck -p "$image"; :)
  debugfs -c -R logdump "$image" 2> /dev/null | grep -q '^Journal starts at block 0,' || { echo "$output" >&2; exit 1; }
  echo 'feature -needs_recovery' | modify_image || exit
}

# Allows two blocks for each file's metadata and last partial block.
require_free_space() {
  sum="$(find "$directory" -printf '%s + 8192 + ')0"
  # shellcheck disable=SC2004 # dash evaluates an expression only if it is expanded.
  needed_bytes=$(($sum))
  free_bytes=$(($(read_superblock 'Free blocks') * $(read_superblock 'Block size')))
  needed_inodes=$(find "$directory" | wc -l)
  [ $free_bytes -ge $needed_bytes ] && [ "$(read_superblock 'Free inodes')" -ge "$needed_inodes" ] && return
  echo "the guest's filesystem is full: the files need $needed_bytes bytes" >&2
  exit 1
}

# Prints the paths in this directory that the image lacks. Before e2fsprogs 1.41.12, error lines end with CR LF.
list_missing_paths() {
  find . -mindepth 1 -printf 'stat "/%P"\n' | print_debugfs_errors |
    sed -n 's/: File not found by ext2_lookup[[:space:]]*$//p'
}

# These filter a list of paths by whether the image has them.
only_missing() { grep -xF -e "$missing_paths"; }
only_existing() { grep -vxF -e "$missing_paths"; }

print_removals() {
  # The caller's own requests come first.
  cat
  # `write` cannot replace a file.
  find . -type f -printf '/%P\n' | only_existing | sed 's/.*/rm "&"/'
}

print_writes() {
  # Never mkdir an existing directory: in e2fsprogs 1.47.0, that corrupts the filesystem.
  find . -mindepth 1 -type d -printf '/%P\n' | only_missing | sed 's/.*/mkdir "&"/'
  # `write` preserves the mode and sets the owner to root. Older debugfs versions write only to the current directory.
  find . -type f -printf 'cd /\ncd "%h"\nwrite "%p" "%f"\n'
}

# Usage: finish_copy < REQUESTS
finish_copy() {
  cd "$unfinished/files" || exit
  missing_paths=$(list_missing_paths)
  # The removals reach the disk first. Otherwise, a kill could leave an old name on a reused inode.
  print_removals | modify_image && print_writes | modify_image
  copy_code=$?
  # `rm` does not release the block that holds a file's SELinux label, and e2fsck -p refuses to correct that.
  # The filesystem was clean before the copy, so any damage is ours.
  run_e2fsck -y
  cd / && [ $copy_code = 0 ] && rm -rf "$unfinished" || exit 1
}

replay_journal

# If the guest has run since the interruption, its files are newer than these.
mount_time=$(read_superblock 'Last mount time')
if [ -d "$unfinished/files" ] && [ -z "$mount_time" ]; then
  echo "cannot read the superblock, so the files in $unfinished are kept for the next run" >&2
  exit 4
fi
if [ -d "$unfinished/files" ] && [ "$(cat "$unfinished/mount-time")" = "$mount_time" ]; then
  run_e2fsck -y
  finish_copy < /dev/null
fi
rm -rf "$unfinished"

run_e2fsck -p
[ -d "$directory" ] || exit 0
require_free_space
mkdir -m 700 "$unfinished" &&
  read_superblock 'Last mount time' > "$unfinished/mount-time" &&
  mv "$directory" "$unfinished/files" || exit
finish_copy
