#!/bin/sh
# Usage: SCRIPT | run-script.sh END_MARKER [INTERPRETER]
# Runs the script on stdin, which ends with END_MARKER. The script's own stdin is /dev/null. printf is a builtin, so the
# text appears in no process's arguments. Without INTERPRETER, sh runs it.
end_marker=$1 interpreter=$2
script=$(cat)
exec < /dev/null
# stdin is truncated if lab dies while sending it.
case $script in *"$end_marker") ;; *) echo 'the script arrived incomplete' >&2; exit 1 ;; esac
script=${script%"$end_marker"}
# A signal to the process group also reaches the script, which may handle it. Wait for its exit code.
trap : TERM HUP

if [ -z "$interpreter" ]; then
  # shellcheck disable=SC2016 # The inner shell expands this.
  printf '%s' "$script" | sh -c 'eval "exec < /dev/null; $(cat)
"'
  exit
fi

# Only a file makes the kernel honour the shebang line.
command -v "$interpreter" > /dev/null || { echo "interpreter $interpreter not found on this guest" >&2; exit 127; }
file=$(mktemp) && printf '%s\n' "$script" > "$file" && chmod 700 "$file" && "$file"
code=$?
rm -f "$file"
exit $code
