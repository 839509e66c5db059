#!/bin/sh
# Usage: init-action.sh ACTION SCRIPT
# Calls an init script as Pacemaker does and exits with an OCF exit code (LSB 5.0, "Init Script Actions").
OCF_ERR_GENERIC=1 OCF_ERR_UNIMPLEMENTED=3 OCF_ERR_INSTALLED=5 OCF_NOT_RUNNING=7
action=$1 script=$2

[ -x "$script" ] || exit $OCF_ERR_INSTALLED
case $action in
  start)
    # Many scripts start a unit, and the tests would exceed its StartLimitBurst. Others have none, so ignore errors.
    systemctl reset-failed "${script##*/}" 2> /dev/null
    "$script" start || exit $OCF_ERR_GENERIC
    ;;
  stop) "$script" stop || exit $OCF_ERR_GENERIC ;;
  monitor | probe)
    "$script" status
    case $? in
      0) ;;
      # LSB: dead with a PID file, dead with a lock file, or stopped.
      1 | 2 | 3) exit $OCF_NOT_RUNNING ;;
      *) exit $OCF_ERR_GENERIC ;;
    esac
    ;;
  *) exit $OCF_ERR_UNIMPLEMENTED ;;
esac
