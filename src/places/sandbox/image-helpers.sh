#!/bin/sh
# Helpers for OS images. An image is a directory that holds a root filesystem in `root` and its checksum in `digest`.

# Usage: compute_checksum IMAGE
# Prints a checksum of each file's path, type, mode, owner, and size or link target. File contents are not included,
# because reading them would take many seconds.
compute_checksum() {
  (cd "$1" && find root -type f -printf '%p %m %U %G %s\0' -o -printf '%p %y %m %U %G %l\0') |
    LC_ALL=C sort -z | sha256sum
}

# Usage: is_image_intact IMAGE
# Succeeds if an image still matches the checksum recorded at build time. Any error simply means that it does not.
is_image_intact() {
  [ "$(compute_checksum "$1")" = "$(cat "$1/digest")" ]
} 2> /dev/null

# Usage: create_empty_directory PATH
# Creates an empty directory and its parents. They are private because images contain setuid programs.
# Clears an inherited setgid bit, which would give new files a group that is not mapped into the sandbox.
create_empty_directory() {
  rm -rf --one-file-system "$1" && (umask 077 && mkdir -p "$1") && chmod g-s "$1"
}

# Usage: copy_image FROM TO
# Copies an image, using hard links within a filesystem to save space.
copy_image() {
  create_empty_directory "$2" || return
  if ! ln "$1/digest" "$2/digest" 2> /dev/null; then
    # The directories are on different filesystems.
    cp -a --reflink=auto --sparse=always "$1/digest" "$1/root" "$2"
    return
  fi
  cp -al "$1/root" "$2" || return
  # Make a real copy of each /etc, because cron(8) and other programs ignore files with multiple links.
  for etc in "$1/root/etc" "$1"/root/var/lib/cluster-lab-systems/*/root/etc; do
    if [ -d "$etc" ] && [ ! -L "$etc" ]; then
      cp -aT --remove-destination "$etc" "$2${etc#"$1"}" || return
    fi
  done
}
