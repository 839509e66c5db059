#!/bin/sh
# A restricted shell for fence_virsh, which sends `virsh domstate molly`, `virsh destroy molly` or
# `virsh start molly`.

# Guests must not control the host's other domains. fence_virsh fails if the output contains `error:`.
power() {
  # GUESTS holds NUMBER=NAME for each guest.
  for entry in $GUESTS; do
    if [ "${entry#*=}" = "$guest" ]; then
      sh "$HERE/power" "$guest" "$1"
      return
    fi
  done
  echo "error: $guest is not a guest in this lab" >&2
}

stty -echo
while printf '[EXPECT]# ' && read -r program command guest; do
  case $program:$command in
    virsh:domstate) [ "$(power status)" = off ] && echo 'shut off' || echo running ;;
    virsh:destroy) power off ;;
    virsh:start) power on ;;
    virsh:reset) power reset ;;
    virsh:*) echo "error: unsupported command: $command" >&2 ;;
    quit:*) exit ;;
  esac
done
