#!/bin/sh
# Usage: filter-login-output.sh MARKER SSH_COMMAND…
# Runs ssh and discards login noise from the host, such as output from ~/.bashrc. The remote command must first
# print a line containing MARKER to both stdout and stderr. Exits with ssh's exit code.
marker=$1
shift

# Copies everything after the marker. If the marker never arrives, prints all input, since it explains the failure.
skip_to_marker() {
  skipped=
  while IFS= read -r line; do
    case $line in *"$marker"*) exec cat ;; esac
    skipped="$skipped$line
"
  done
  printf %s "$skipped$line"
}

# Descriptor 3 is the script's stdout, 4 carries ssh's stdout, and 5 carries its exit code.
exec 3>&1
code=$({
  {
    { "$@" 2>&1 >&4 3>&- 4>&- 5>&-; echo $? >&5; } | skip_to_marker >&2 3>&- 4>&-
  } 4>&1 | skip_to_marker >&3
} 5>&1)
# ssh itself exits with 255 if the connection fails.
exit "${code:-255}"
