#!/bin/sh
# Usage: is-dead.sh RESOURCE
# Fails if the agent says that a killed resource runs, and Pacemaker has not restarted it.
crm_resource --resource "$1" --force-check > /dev/null 2>&1
case $? in
  0 | 8) crm_mon -1 --output-as=xml | grep -q "<failure op_key=\"$1\(:[0-9]*\)\?_monitor_" ;;
esac
