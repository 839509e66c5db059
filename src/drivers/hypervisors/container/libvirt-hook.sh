#!/bin/sh
# Usage: libvirt-hook.sh DOMAIN EVENT
# libvirt runs this hook when a domain starts or stops (libvirt.org/hooks.html), with the domain XML on stdin. The
# XML is saved for run-with-limits.sh, boot-container.sh and connect-nics.sh.
. ./nics.sh

case $2 in
  started) mkdir -p /run/cluster-lab && cat > "/run/cluster-lab/$1.xml" && systemctl restart "container@$1" ;;
  # A network namespace outlives its processes for minutes while it has unsent TCP data, so delete its NICs too.
  stopped) change_nics "$1" detach && systemctl stop "container@$1" && change_nics "$1" delete ;;
esac
