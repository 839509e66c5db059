#!/bin/sh
# Usage: console.sh UNIT NAMESPACE…
# Logs in to the container that UNIT runs. Each NAMESPACE is an option of nsenter(1). It may join only the namespaces
# that the container has for itself, because Linux refuses the others.
leader=$(pgrep -P "$(systemctl show --property MainPID --value "$1")") || exit
shift
size=$(stty size | sed 's/ / cols /')
export leader size namespaces="$*"
# script(1) makes a terminal in the container, which login(1) needs. The command is in a variable, because an address of
# socat(1) cannot contain all of its characters.
# shellcheck disable=SC2016 # The shell that socat starts expands this.
export enter='nsenter --target "$leader" $namespaces script -qec "stty sane rows $size; exec login -f root" /dev/null'
# socat ends at Ctrl-], as `virsh console` does.
# shellcheck disable=SC2016
socat -t 0 STDIO,rawer,escape=0x1d 'SYSTEM:eval exec $enter,pty,rawer,setsid,ctty,stderr' && echo
