#!/bin/sh
# Usage: verify-resource-killed.sh RESOURCE
# Fails if the agent reports a killed resource as running even though Pacemaker has not restarted it, or if
# crm_resource cannot call the agent.
output=$(crm_resource --resource "$1" --force-check 2>&1)
case $? in
  # OCF_SUCCESS or OCF_RUNNING_PROMOTED. Pacemaker may have noticed the failure and restarted the resource already.
  0 | 8) crm_mon -1 --output-as=xml | grep -q "<failure op_key=\"$1\(:[0-9]*\)\?_monitor_" ;;
  # The remaining agent exit codes, and the timeout codes (crm_error --list --exit).
  [1-79] | 124 | 198) ;;
  *) echo "$output" >&2; exit 1 ;;
esac
