#!/bin/sh
# Usage: to_box FIRST_ID COUNT DIRECTORY
# Gives the files in a directory to the boxes of root: adds FIRST_ID to the ids of their owners. So a file of user 5
# belongs to user 5 of a box. The function skips files with an id of COUNT or more, which belong to boxes already.
to_box() {
  programs=$(find "$3" -mindepth 1 -type f -uid "-$2" -perm /6000 -printf '%m %p\n')
  find "$3" -mindepth 1 -uid "-$2" -printf '%U %G\n' | sort -u | while read -r uid gid; do
    find "$3" -mindepth 1 -uid "$uid" -gid "$gid" -exec chown -h "$((uid + $1)):$((gid + $1))" {} +
  done
  # chown(1) has removed the setuid bit of programs.
  [ -z "$programs" ] || printf '%s\n' "$programs" | while read -r mode path; do chmod "$mode" "$path"; done
}
