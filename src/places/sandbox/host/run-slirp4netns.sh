#!/bin/sh
# Usage: run-slirp4netns.sh SANDBOX_PID SLIRP4NETNS [OPTION…]
# Gives a sandbox access to the network without root. slirp4netns(1) creates the interface tap0 in the namespaces of
# the sandbox's systemd, which has SANDBOX_PID.
sandbox_pid=$1
shift
# tail(1) exits with the sandbox host. That closes slirp4netns's stdin, so it exits too (--exit-fd).
tail --pid="$sandbox_pid" -s 0.2 -f /dev/null |
  exec "$@" --exit-fd=0 --userns-path="/proc/$sandbox_pid/ns/user" "/proc/$sandbox_pid/ns/net" tap0
