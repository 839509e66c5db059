#!/bin/sh
# Prints a line for each listening TCP or UDP socket: PROTOCOL ADDRESS:PORT PROGRAM RESOURCE CGROUPS.
# RESOURCE is the Pacemaker resource whose agent started the process, without a clone's suffix, or `-` if unknown.
# It comes from the process's environment, which servers such as nginx overwrite.
sockets=$(ss -Hltunp) || exit
echo "$sockets" | while read -r protocol _ _ _ local _ users; do
  pid=${users##*pid=}
  pid=${pid%%,*}
  # An in-kernel server has no process, and a process may have exited by now.
  [ -d "/proc/${pid:-none}" ] || continue
  resource=$(tr '\0' '\n' < "/proc/$pid/environ" | sed -n 's/^OCF_RESOURCE_INSTANCE=\([^:]*\).*/\1/p')
  echo "$protocol $local $(tr ' ' _ < "/proc/$pid/comm") ${resource:--} $(tr '\n' ' ' < "/proc/$pid/cgroup")"
done
