#!/bin/sh
# Answers fence_virsh. The agent types `virsh domstate molly`, `virsh destroy molly` or `virsh start molly`.
stty -echo
while printf '[EXPECT]# ' && read -r program command guest; do
  case $program:$command in
    virsh:domstate) [ "$(sh "$HERE/power" "$guest" status)" = on ] && echo running || echo 'shut off' ;;
    virsh:destroy) sh "$HERE/power" "$guest" off ;;
    virsh:start) sh "$HERE/power" "$guest" on ;;
    quit:*) exit ;;
  esac
done
