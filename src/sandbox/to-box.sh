#!/bin/sh

# Usage: find_below DIRECTORY EXPRESSION…
# Runs find(1) below DIRECTORY. It skips ./systems, because the images of a lab have their owners, and many files.
find_below() {
  top=$1
  shift
  find "$top" -mindepth 1 -path ./systems -prune -o "$@"
}

# Usage: to_box FIRST_ID COUNT DIRECTORY
# Gives the files in a directory to the boxes of root: adds FIRST_ID to the ids of their owners. So a file of user 5
# belongs to user 5 of a box. The function skips files with an id of COUNT or more, which belong to boxes already.
to_box() {
  programs=$(find_below "$3" -type f -uid "-$2" -perm /6000 -printf '%m %p\n')
  find_below "$3" -uid "-$2" -printf '%U %G\n' | sort -u | while read -r uid gid; do
    find_below "$3" -uid "$uid" -gid "$gid" -exec chown -h "$((uid + $1)):$((gid + $1))" {} +
  done
  # chown(1) has removed the setuid bit of programs.
  [ -z "$programs" ] || printf '%s\n' "$programs" | while read -r mode path; do chmod "$mode" "$path"; done
}
