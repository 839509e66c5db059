#!/bin/sh
# Usage: verify-resource-killed.sh RESOURCE
# Confirms that killing a resource's processes had an effect. Succeeds if the resource's agent now reports a failure,
# or if Pacemaker has already detected the failure and restarted the resource.
resource=$1

# A clone instance has a suffix such as `:0`.
has_failed_monitor() {
  crm_mon -1 --output-as=xml | grep -q "<failure op_key=\"$resource\(:[0-9]*\)\?_monitor_"
}

# crm_resource calls the agent's monitor action and exits with its OCF exit code.
output=$(crm_resource --resource "$resource" --force-check 2>&1)
case $? in
  # Running, or running promoted. That is fine only if it was restarted after a failed monitor.
  0 | 8) has_failed_monitor ;;
  # Failed, or not running.
  [1-7] | 9) exit 0 ;;
  # The monitor timed out (CRM_EX_TIMEOUT and PCMK_OCF_TIMEOUT).
  124 | 198) exit 0 ;;
  # crm_resource could not call the agent.
  *) echo "$output" >&2; exit 1 ;;
esac
