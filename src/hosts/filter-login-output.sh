#!/bin/sh
# Usage: filter-login-output.sh MARK SSH_COMMAND…
# Runs ssh and discards login noise from the host, such as output from ~/.bashrc. The remote command must first
# print a line containing MARK to both stdout and stderr. Exits with ssh's exit code.
mark=$1
shift

# Copies everything after the marker. If the marker never arrives, prints all input, since it explains the failure.
after_mark() {
  before=
  while IFS= read -r line; do
    case $line in *"$mark"*) exec cat ;; esac
    before="$before$line
"
  done
  printf %s "$before$line"
}

# Descriptor 3 is the script's stdout, 4 carries ssh's stdout, and 5 carries its exit code.
exec 3>&1
code=$({
  {
    { "$@" 2>&1 >&4 3>&- 4>&- 5>&-; echo $? >&5; } | after_mark >&2 3>&- 4>&-
  } 4>&1 | after_mark >&3
} 5>&1)
exit "${code:-255}"
