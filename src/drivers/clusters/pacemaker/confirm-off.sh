#!/bin/sh
# Usage: confirm-off.sh NODE...
# Tells Pacemaker that these nodes are off, and ends the fence agents that run on this node. Pacemaker would wait for
# such an agent, for minutes if its device does not answer.
for node; do stonith_admin --confirm "$node" || exit; done

fencer=$(pidof pacemaker-fenced) || exit 0
# The fencer starts a failed agent again after a second (pcmk_reboot_retries).
for _ in 1 2 3 4 5; do
  agents=$(cat "/proc/$fencer/task/$fencer/children") || exit 0
  [ -n "$agents" ] || exit 0
  # shellcheck disable=SC2086 # $agents is a list of numbers.
  kill -s KILL $agents
  sleep 2
done
