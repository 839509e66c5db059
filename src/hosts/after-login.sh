#!/bin/sh
# Usage: after-login.sh MARK SSH_COMMAND…
# Runs ssh, and drops what the login on the host prints, such as the output of ~/.bashrc. The remote command begins by
# printing a line with MARK to stdout and to stderr. The script ends with the exit code of ssh.
mark=$1
shift

# Copies what follows the mark. If the mark never comes, the function prints everything, because that tells why.
after_mark() {
  before=
  while IFS= read -r line; do
    case $line in *"$mark"*) exec cat ;; esac
    before="$before$line
"
  done
  printf %s "$before$line"
}

# Descriptor 3 is the stdout of the script, 4 carries the stdout of ssh, and 5 its exit code.
exec 3>&1
code=$({
  {
    { "$@" 2>&1 >&4 3>&- 4>&- 5>&-; echo $? >&5; } | after_mark >&2 3>&- 4>&-
  } 4>&1 | after_mark >&3
} 5>&1)
exit "${code:-255}"
