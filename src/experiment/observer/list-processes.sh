#!/bin/sh
# Prints the boot ID, then each process's PID and name, one per line. Spawns no processes itself.
read -r boot < /proc/sys/kernel/random/boot_id
echo "$boot"
cd /proc || exit
# Discard errors, because a process may exit before its name is read.
for pid in [0-9]*; do
  read -r name < "$pid/comm" && echo "$pid $name"
done 2> /dev/null
exit 0
