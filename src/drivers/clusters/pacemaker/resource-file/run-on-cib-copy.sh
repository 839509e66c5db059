#!/bin/sh
# Usage: run-on-cib-copy.sh QUERY_LINES REPLACES_DEVICES STAND_IN TRAPS INTERPRETER…
# Runs the user's resource script against a copy of the CIB (Pacemaker's configuration). Only call this through
# run-isolated.sh, because it mounts over programs.
# The first line of stdin is the CIB. The rest is the user's script, which may contain passwords.
#   QUERY_LINES        the numbers of the script's lines that only query the cluster, and are therefore allowed to fail
#   REPLACES_DEVICES   `true` if `fencing.replace` is set
#   STAND_IN           the text of stand-in.sh, a wrapper that points pcs and crm at the copy. It also skips the
#                      commands that set up a cluster, such as `passwd hacluster` and `systemctl start corosync`.
#   TRAPS              the text of script-traps.bash, which tracks the script's current line and logs its failures
#   INTERPRETER        the command that runs the script, given its path
# Prints the log (script-log.sh), followed by the CIB. The commands' output goes to stderr.
set -e
query_lines=$1 replaces_devices=$2 stand_in=$3 traps=$4
shift 4

# The path is hard-coded because pcs does not pass its environment to the programs it calls.
work=/run/lab-resources
mkdir "$work" "$work/bin"
export CIB_file="$work/cib.xml"
IFS= read -r cib
printf '%s\n' "$cib" > "$CIB_file"
# This is the user's script.
cat > "$work/commands"
printf '%s\n' "$stand_in" > "$work/stand-in"
chmod 755 "$work/commands" "$work/stand-in"
printf '%s\n' "$traps" > "$work/traps"
ln -s "$work/stand-in" "$work/bin/sudo"
touch "$work/log"
if [ "$replaces_devices" = true ]; then touch "$work/replaces-fence-devices"; fi

# Mount the wrapper over each program, which also intercepts calls by full path. The wrapper runs the copy in $work.
for program in pcs crm cibadmin crm_attribute crm_resource sudo systemctl service passwd chpasswd; do
  path=$(command -v "$program") || continue
  cp "$path" "$work/$program"
  mount --bind "$work/stand-in" "$path"
done

# The traps keep LAB_LINE up to date, and the wrapper logs it with each command.
export LAB_LINE=0 LAB_QUERY_LINES="$query_lines" BASH_ENV="$work/traps" PATH="$work/bin:$PATH"
code=0
"$@" "$work/commands" < /dev/null >&2 || code=$?
cat "$work/log" "$CIB_file"
exit $code
