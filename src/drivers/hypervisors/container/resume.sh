#!/bin/sh
# Usage: resume.sh GUEST UNIT
# Undoes pause.sh. The domain is not paused if a killed `lab snapshot save` froze the unit.
. ./nics.sh

systemctl thaw "$2" && change_nics "$1" attach || exit
virsh -c qemu:///system domstate "$1" | grep -qx running || virsh -c qemu:///system resume "$1"
