#!/bin/sh
# Usage: unshare --mount run-on-copy.sh FORM PCS CRM_RESOURCE RUN…
# Runs the user's commands on a CIB in a file, and prints this file afterwards. The commands print to stderr.
# The first line of stdin is the CIB. The rest is the user's text, which may contain passwords.
# FORM is `sh`, `program` (the text begins with #!), `crm-show` or `crm-shell`.
# PCS and CRM_RESOURCE are scripts that take the place of these programs. RUN starts the commands.
set -e

# The path is fixed, because pcs gives no variables to the programs that it calls. Its files end with this namespace.
work=/run/lab-resources
mkdir -p "$work"
mount -t tmpfs -o mode=700 tmpfs "$work"
export CIB_file="$work/cib.xml"
IFS= read -r cib
printf '%s\n' "$cib" > "$CIB_file"
cat > "$work/commands"
chmod 700 "$work/commands"

# A mount also reaches commands that name the program by its path. Only this mount namespace has it.
replace() {
  path=$(command -v "$1") || return 0
  cp "$path" "$work/$1"
  printf '%s\n' "$2" > "$work/$1.sh"
  chmod 755 "$work/$1.sh"
  mount --bind "$work/$1.sh" "$path"
}
replace pcs "$2"
replace crm_resource "$3"

form=$1
shift 3
case $form in
  sh) "$@" sh -e "$work/commands" ;;
  program) "$@" "$work/commands" ;;
  crm-show) "$@" crm configure load update "$work/commands" ;;
  crm-shell) "$@" crm --file "$work/commands" ;;
esac >&2
cat "$CIB_file"
