#!/bin/sh
# Usage: archive-special-files.sh ROOT ARCHIVE
# Archives the few files in ROOT that the debugfs(8) `rdump` command cannot extract from an image: device nodes,
# hard links, and files with a setuid bit or capabilities.
. ../../../steps/trees/archive.sh
cd "$1" || exit
{
  find . -perm /7000 -o -type c -o -type f -links +1
  chroot . /sbin/getcap -r ./usr/bin ./usr/sbin | cut -d ' ' -f 1
} | pack --no-recursion --files-from - -f "$2"
