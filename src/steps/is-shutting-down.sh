#!/bin/sh
# Usage: is-shutting-down.sh
# Exits with 0 if this machine's init has begun a reboot or a power-off. Changes nothing.
if [ -d /run/systemd/system ] && command -v systemctl > /dev/null; then
  case $(systemctl is-system-running 2> /dev/null) in
    initializing | starting | running | degraded | maintenance) ;;
    # The state is `stopping`. Late in a shutdown, systemd no longer answers.
    *) exit 0 ;;
  esac
  # logind holds a shutdown back while a program has a delay lock (systemd-inhibit(1)), as unattended-upgrades does.
  [ -n "$(ls /run/systemd/inhibit 2> /dev/null)" ] &&
    loginctl show-session --property PreparingForShutdown 2> /dev/null | grep -q =yes
else
  # runlevel(8) prints the previous and the current runlevel.
  command -v runlevel > /dev/null && runlevel | grep -q ' [06]$'
fi
