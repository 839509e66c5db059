#!/bin/sh
# Usage: pause.sh GUEST UNIT
# Freezes a container and silences it, as suspending a VM does.
. ./nics.sh

virsh -c qemu:///system suspend "$1" && change_nics "$1" detach && systemctl freeze "$2"
