#!/bin/sh
# Usage: keep-session-open.sh PID
# Keeps the current login session open until the sandbox host with this PID exits or lingering is enabled.
# Without lingering (loginctl(1)), systemd stops all of a user's units after their last logout. A process left in
# the session prevents that, unless logind kills it (KillUserProcesses in logind.conf(5)).
exec < /dev/null > /dev/null 2>&1
[ -d /run/systemd/system ] && [ "$(id -u)" != 0 ] && cd / || exit
linger_file=/var/lib/systemd/linger/$(id -un)
while [ ! -e "$linger_file" ] && kill -0 "$1"; do
  # kill_sandbox kills this script, and sleep(1) must die with it.
  setpriv --pdeathsig KILL sleep 5
done
