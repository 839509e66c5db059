#!/bin/sh
# Helpers for image directories, which contain the image's files in `root` and a `digest` file.

# Usage: digest_of IMAGE
# Prints a digest of each file's path, type, mode, owner, and size or link target. File contents are not included,
# because reading them would take many seconds.
digest_of() {
  (cd "$1" && find root -type f -printf '%p %m %U %G %s\0' -o -printf '%p %y %m %U %G %l\0') |
    LC_ALL=C sort -z | sha256sum
}

# Usage: is_whole IMAGE
# Succeeds if an image still matches the digest recorded at build time. Any error simply means that it does not.
is_whole() { [ "$(digest_of "$1")" = "$(cat "$1/digest")" ]; } 2> /dev/null

# Usage: empty_directory PATH
# Creates an empty directory and its parents. They are private because images contain setuid programs.
# Clears an inherited setgid bit, which would give new files a group that is not mapped into the sandbox.
empty_directory() {
  rm -rf --one-file-system "$1" && (umask 077 && mkdir -p "$1") && chmod g-s "$1"
}

# Usage: duplicate FROM TO
# Copies an image, using hard links within a filesystem to save space.
duplicate() {
  empty_directory "$2" || return
  if ! ln "$1/digest" "$2/digest" 2> /dev/null; then
    cp -a --reflink=auto --sparse=always "$1/digest" "$1/root" "$2"
    return
  fi
  cp -al "$1/root" "$2" || return
  # Make a real copy of each /etc, because cron(8) and other programs ignore files with multiple links.
  for etc in "$1/root/etc" "$1"/root/var/lib/cluster-lab-systems/*/root/etc; do
    [ ! -d "$etc" ] || [ -L "$etc" ] || cp -aT --remove-destination "$etc" "$2${etc#"$1"}" || return
  done
}
