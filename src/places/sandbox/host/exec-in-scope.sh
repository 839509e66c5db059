#!/bin/sh
# A function for other scripts to source.

# Usage: exec_in_scope NAME DESCRIPTION COMMAND…
# Execs COMMAND in a systemd unit outside any login session. Does nothing if systemd is not running.
#
# The unit is a scope (systemd.scope(5)). A service would inherit the groups that the systemd user instance started
# with, which may not include kvm. The PID is appended to the name because lab names are not unique.
exec_in_scope() {
  [ -d /run/systemd/system ] || return 0
  unit=$1-$$ description=$2
  shift 2
  # Since version 258, systemd-run expands variables in its arguments, which would break the inline scripts.
  ! systemd-run --help | grep -q -e --expand-environment || set -- --expand-environment=no "$@"
  uid=$(id -u)
  if [ "$uid" != 0 ]; then
    set -- --user "$@"
    # After su(1), these variables still point to the previous user's systemd instance.
    export XDG_RUNTIME_DIR="/run/user/$uid"
    unset DBUS_SESSION_BUS_ADDRESS
  fi
  exec systemd-run --scope --quiet --collect --unit="$unit" --description="$description" \
    --property=Delegate=yes --property=TimeoutStopSec=3 "$@"
}
