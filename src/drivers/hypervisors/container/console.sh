#!/bin/sh
# Usage: console.sh UNIT NAMESPACE…
# Implements `lab console`: opens a root login in the container that the systemd UNIT runs.
# Each NAMESPACE is an nsenter(1) option. Only pass the container's private namespaces, because Linux denies access
# to the others.
init_pid=$(pgrep -P "$(systemctl show --property MainPID --value "$1")") || exit
shift
# Turn `24 80` into `24 cols 80`, to follow `stty rows` below.
size=$(stty size | sed 's/ / cols /')
export init_pid size namespaces="$*"
# script(1) allocates the terminal that login(1) needs inside the container. The command is passed in a variable
# because it contains characters that are not allowed in a socat(1) address.
# shellcheck disable=SC2016 # The shell that socat starts expands this.
export enter='nsenter --target "$init_pid" $namespaces script -qec "stty sane rows $size; exec login -f root" /dev/null'
# socat exits on Ctrl-], like `virsh console`.
# shellcheck disable=SC2016
socat -t 0 STDIO,rawer,escape=0x1d 'SYSTEM:eval exec $enter,pty,rawer,setsid,ctty,stderr' && echo
