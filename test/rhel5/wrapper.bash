#!/bin/bash
# Makes a Debian program behave like RHEL 5's. userland.ts sets the variables below, then includes this file.
# The arguments are checked as in src/places/simulator/red-hat/assert-allowed.ts.
: "${program:?}" "${real:?}" "${options?}" "${operand_pattern?}" "${runs_command?}" "${optional:?}" "${rejections:?}"

# Rejections are also logged, because a script may discard errors.
reject() {
  echo "$program: $1 is not on the RHEL 5 allow list (src/places/simulator/red-hat/allow-list.ts)" >&2
  echo "$program $1" >> "$rejections"
  exit 1
}

is_option_allowed() {
  [[ " $options " != *" ${1%%=*} "* ]] || return 0
  for ((n = 1; n < ${#1}; n++)); do [[ " $options " == *" -${1:n:1} "* ]] || return 1; done
}

operands=()
for argument; do
  case $argument in
    --) break ;;
    -?*) is_option_allowed "$argument" || reject "$argument" ;;
    *) [ -z "$runs_command" ] || break; operands+=("$argument") ;;
  esac
done
[[ ${operands[*]} =~ $operand_pattern ]] || reject "${operands[*]}"

# The known quirks.
case $program in
  sh | bash)
    # shellcheck disable=SC2317 # The shell that starts below calls it.
    command_not_found_handle() {
      [[ " $optional " == *" $1 "* ]] || echo "$1" >> "$rejections"
      echo "sh: $1: command not found" >&2
      return 127
    }
    export -f command_not_found_handle
    export optional rejections
    ;;
  debugfs)
    # e2fsprogs 1.39 exits with 0 after it rejects a request, and ends its error lines with CR LF.
    if [[ $* == *'-R ls -'[!ld]* ]]; then
      printf 'ls: invalid option\nUsage: ls [-l] [-d] file\r\n' >&2
      exit 0
    fi
    set -o pipefail
    { "$real" "$@" 2>&1 >&3 | /bin/sed '/^debugfs [0-9]/!s/$/\r/' >&2; } 3>&1
    exit
    ;;
  sync)
    [ $# = 0 ] || echo 'sync: ignoring all arguments' >&2
    # The real one flushes every filesystem, which would stall the other tests.
    exit 0
    ;;
  tar)
    # Scripts look for --xattrs in the help text.
    [ "$1" != --help ] || { "$real" --help | /bin/grep -v xattrs; exit; }
    ;;
esac
exec -a "$program" "$real" "$@"
