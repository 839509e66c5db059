#!/bin/sh
# Usage: libvirt-hook.sh DOMAIN EVENT
# libvirt runs this hook when a domain starts or stops (libvirt.org/hooks.html), with the domain XML on stdin. The
# XML is saved for run-with-limits.sh, boot-container.sh and connect-nics.sh.

# A network namespace outlives its processes while it has unsent TCP data. For minutes, it would keep responding on
# the guest's addresses, including any virtual IP. An interface may also disappear by itself at any moment.
delete_nics() {
  [ -e "/run/cluster-lab/$1.xml" ] || return 0
  sed -n "/<interface /,/<.interface>/s/.*<target dev='\(.*\)'.*/\1/p" "/run/cluster-lab/$1.xml" |
    while read -r nic; do ip link delete "$nic" || [ ! -e "/sys/class/net/$nic" ] || exit; done
}

case $2 in
  started) mkdir -p /run/cluster-lab && cat > "/run/cluster-lab/$1.xml" && systemctl restart "container@$1" ;;
  stopped) systemctl stop "container@$1" && delete_nics "$1" ;;
esac
