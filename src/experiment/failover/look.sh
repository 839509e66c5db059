#!/bin/sh
# Prints the id of the boot, and then the id and the name of each process, a line each. It starts no program.
read -r boot < /proc/sys/kernel/random/boot_id
echo "$boot"
cd /proc || exit
# The loop drops its errors, because a process may end before its name is read.
for pid in [0-9]*; do
  read -r name < "$pid/comm" && echo "$pid $name"
done 2> /dev/null
exit 0
