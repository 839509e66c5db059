#!/bin/sh
# A function for other scripts to source.

# Usage: enter_directory PATH [create]
# Changes to a directory, one component at a time, so that the result cannot be redirected afterwards. Fails if the
# directory does not exist, unless `create` is given. Exits with 46 at a symlink that belongs to an unprivileged user
# and leads to someone else's directory, which would let that user choose where root writes (as in tmpfiles.d(5)).
enter_directory() {
  case $1 in /*) cd / ;; esac
  # The function is recursive, so its variables are the positional parameters: the rest of the path, `create`, and
  # the current component.
  set -- "$1/" "$2"
  while [ -n "$1" ]; do
    set -- "${1#*/}" "$2" "${1%%/*}"
    case $3 in
    '' | .) ;;
    ..) cd -P .. ;;
    *) if [ -L "./$3" ]; then follow_link "${PWD%/}/$3"; else enter_subdirectory "${PWD%/}/$3" "$2"; fi ;;
    esac || return
  done
}

enter_subdirectory() {
  # Another step may create the directory at the same time, which -p allows.
  [ -d "$1" ] || { [ -n "$2" ] && (umask 022; mkdir -p "./${1##*/}"); } || return
  cd -P "./${1##*/}" || return
  [ "$PWD" = "$1" ] || { echo "$1 was replaced while lab was using it" >&2; exit 46; }
}

follow_link() {
  # This fails for a dangling link, and for a loop.
  [ -d "$1" ] || { echo "$1 is a symlink that leads to no directory" >&2; return 1; }
  set -- "$1" "$(stat -c %u "$1")"
  enter_directory "$(readlink "$1")" '' || return
  case $2 in 0 | "$(id -u)" | "$(stat -c %u .)") return ;; esac
  echo "$1 is a symlink that belongs to user $(stat -c %U "$1")," \
    "but it leads to $PWD, which belongs to another user" >&2
  exit 46
}
