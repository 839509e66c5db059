#!/bin/sh
# Usage: run-on-cib-copy.sh QUERY_LINES REPLACES STAND_IN TRAPS RUN…
# Runs the user's commands against a CIB file. Only call this through run-isolated.sh, because it mounts over programs.
# The first line of stdin is the CIB. The rest is the user's file, which may contain passwords.
# REPLACES is `true` if `fencing.replace` is set. STAND_IN and TRAPS are the sources of stand-in.sh and
# script-traps.bash, which explains QUERY_LINES. RUN is the command that runs the file, given its path.
# Prints the log (script-log.sh), followed by the CIB. The commands' output goes to stderr.
set -e

# The path is hard-coded because pcs does not pass its environment to the programs it calls.
work=/run/lab-resources
mkdir "$work" "$work/bin"
export CIB_file="$work/cib.xml"
IFS= read -r cib
printf '%s\n' "$cib" > "$CIB_file"
cat > "$work/commands"
printf '%s\n' "$3" > "$work/stand-in"
chmod 755 "$work/commands" "$work/stand-in"
printf '%s\n' "$4" > "$work/traps"
ln -s "$work/stand-in" "$work/bin/sudo"
touch "$work/log"
[ "$2" != true ] || touch "$work/replaces"

# A bind mount also intercepts commands that call the program by its full path.
for program in pcs crm cibadmin crm_attribute crm_resource sudo systemctl service passwd chpasswd; do
  path=$(command -v "$program") || continue
  cp "$path" "$work/$program"
  mount --bind "$work/stand-in" "$path"
done

export LAB_LINE=0 LAB_QUERY_LINES="$1" BASH_ENV="$work/traps" PATH="$work/bin:$PATH"
shift 4
code=0
"$@" "$work/commands" >&2 || code=$?
cat "$work/log" "$CIB_file"
exit $code
