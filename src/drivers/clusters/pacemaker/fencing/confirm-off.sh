#!/bin/sh
# Usage: confirm-off.sh NODE...
# Tells Pacemaker that the given nodes are powered off, and kills any fence agents running on this node. Pacemaker
# would otherwise wait for them, which takes minutes if a device is not responding.
for node; do stonith_admin --confirm "$node" || exit; done

fencer=$(pidof pacemaker-fenced) || exit 0
# The fencer retries a failed agent after one second (pcmk_reboot_retries).
for _ in 1 2 3 4 5; do
  agents=$(cat "/proc/$fencer/task/$fencer/children") || exit 0
  [ -n "$agents" ] || exit 0
  # shellcheck disable=SC2086 # $agents is a list of numbers.
  kill -s KILL $agents
  sleep 2
done
