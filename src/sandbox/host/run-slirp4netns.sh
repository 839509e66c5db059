#!/bin/sh
# Usage: run-slirp4netns.sh LEADER COMMAND…
# Runs slirp4netns(1), which creates the tap0 interface on the sandbox host whose systemd has PID LEADER.
leader=$1
shift
# tail(1) exits with the sandbox host. That closes slirp4netns's stdin, so it exits too (--exit-fd).
tail --pid="$leader" -s 0.2 -f /dev/null |
  exec "$@" --exit-fd=0 --userns-path="/proc/$leader/ns/user" "/proc/$leader/ns/net" tap0
