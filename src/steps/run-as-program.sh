#!/bin/sh
# Usage: run-as-program.sh TEXT INTERPRETER
# Runs TEXT as an executable file, so that the kernel honours its shebang line.
command -v "$2" > /dev/null || { echo "interpreter $2 not found on this guest" >&2; exit 127; }
# A signal to the process group also reaches the program, which may handle it. Wait for its exit code.
trap : TERM HUP
file=$(mktemp) && printf '%s\n' "$1" > "$file" && chmod 700 "$file" && "$file"
code=$?
rm -f "$file"
exit $code
