#!/bin/sh
# Usage: run-on-copy.sh FORM REPLACES STAND_IN RUN…
# Runs the user's commands on a CIB in a file. Only isolated.sh may call this script, because it mounts over programs.
# The first line of stdin is the CIB. The rest is the user's text, which may contain passwords.
# FORM is `sh`, `program` (the text begins with #!), `crm-show` or `crm-shell`.
# REPLACES is `true` with `fencing.replace`. STAND_IN is stand-in.sh. RUN starts the commands.
# Prints a line for each command that was skipped, and then the CIB. The commands print to stderr.
set -e

# The path is fixed, because pcs gives no variables to the programs that it calls.
work=/run/lab-resources
mkdir "$work"
export CIB_file="$work/cib.xml"
IFS= read -r cib
printf '%s\n' "$cib" > "$CIB_file"
cat > "$work/commands"
printf '%s\n' "$3" > "$work/stand-in"
chmod 755 "$work/commands" "$work/stand-in"
touch "$work/skipped"
[ "$2" != true ] || touch "$work/replaces"

# A mount also reaches commands that name the program by its path.
for program in pcs crm crm_resource systemctl service passwd chpasswd; do
  path=$(command -v "$program") || continue
  cp "$path" "$work/$program"
  mount --bind "$work/stand-in" "$path"
done

form=$1
shift 3
case $form in
  sh) "$@" sh -e "$work/commands" ;;
  program) "$@" "$work/commands" ;;
  crm-show) "$@" crm configure load update "$work/commands" ;;
  crm-shell) "$@" crm --file "$work/commands" ;;
esac >&2
cat "$work/skipped" "$CIB_file"
