#!/bin/sh
# Usage: run-slirp4netns.sh SANDBOX_PID COMMAND…
# Runs slirp4netns(1), which creates the tap0 interface on the sandbox host whose systemd has that PID.
sandbox_pid=$1
shift
# tail(1) exits with the sandbox host. That closes slirp4netns's stdin, so it exits too (--exit-fd).
tail --pid="$sandbox_pid" -s 0.2 -f /dev/null |
  exec "$@" --exit-fd=0 --userns-path="/proc/$sandbox_pid/ns/user" "/proc/$sandbox_pid/ns/net" tap0
