#!/bin/sh
# Prints a guest's distribution, kernel and cluster stack versions, one per line.
if [ -e /etc/os-release ]; then
  # shellcheck disable=SC1091 # The file is on the guest.
  . /etc/os-release
  echo "$PRETTY_NAME"
else
  cat /etc/redhat-release
fi
uname -sr
! command -v corosync > /dev/null || corosync -v | head -n 1
! command -v pacemakerd > /dev/null || pacemakerd --version | head -n 1
