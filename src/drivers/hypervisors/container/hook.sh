#!/bin/sh
# Usage: hook.sh DOMAIN EVENT
# libvirt runs this program when a domain starts or ends (libvirt.org/hooks.html). stdin has the XML of the domain.
# The hook saves it for limit.sh, boot-container.sh and connect.sh.
case $2 in
  started) mkdir -p /run/cluster-lab && cat > "/run/cluster-lab/$1.xml" && systemctl restart "container@$1" ;;
  stopped) systemctl stop "container@$1" ;;
esac
