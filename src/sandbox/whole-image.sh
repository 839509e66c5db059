#!/bin/sh
# Functions for the directory of an image. It contains the files of the image in `root`, and the file `digest`.

# Usage: digest_of IMAGE
# Prints a digest of the path, type, mode and owner of each file, and of its size or the target of its link. The content
# is left out, because reading it would take many seconds.
digest_of() {
  (cd "$1" && find root -type f -printf '%p %m %U %G %s\0' -o -printf '%p %y %m %U %G %l\0') |
    LC_ALL=C sort -z | sha256sum
}

# Usage: is_whole IMAGE
# Succeeds if an image has the files that it had after its build. Errors are dropped, because they only mean "no".
is_whole() { [ "$(digest_of "$1")" = "$(cat "$1/digest")" ]; } 2> /dev/null

# Usage: empty_directory PATH
# Makes an empty directory, and those above it. Other users cannot enter them, because a system has setuid programs.
# With the setgid bit of a shared directory, new files would get a group that no box has.
empty_directory() {
  rm -rf --one-file-system "$1" && (umask 077 && mkdir -p "$1") && chmod g-s "$1"
}

# Usage: duplicate FROM TO
# Copies an image. On one file system, the files are hard links, which take no room.
duplicate() {
  empty_directory "$2" || return
  if ! ln "$1/digest" "$2/digest" 2> /dev/null; then
    cp -a --reflink=auto --sparse=always "$1/digest" "$1/root" "$2"
    return
  fi
  cp -al "$1/root" "$2" || return
  # The /etc of each system is a real copy, because cron(8) and others ignore a file that has several links.
  for etc in "$1/root/etc" "$1"/root/var/lib/cluster-lab-systems/*/root/etc; do
    [ ! -d "$etc" ] || [ -L "$etc" ] || cp -aT --remove-destination "$etc" "$2${etc#"$1"}" || return
  done
}
