#!/bin/sh
# Usage: run-as-program.sh TEXT
# Runs TEXT as a program, so that the kernel starts the interpreter that its first line names.
file=$(mktemp) && printf '%s\n' "$1" > "$file" && chmod 700 "$file" && "$file"
code=$?
rm -f "$file"
exit $code
