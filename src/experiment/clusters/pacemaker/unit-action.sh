#!/bin/sh
# Usage: unit-action.sh ACTION UNIT
# Controls a systemd unit as Pacemaker does and exits with an OCF exit code.
# Like Pacemaker, it disables systemd's automatic restart for the services that it starts.
OCF_ERR_GENERIC=1 OCF_ERR_UNIMPLEMENTED=3 OCF_ERR_INSTALLED=5 OCF_NOT_RUNNING=7
action=$1 unit=$2
override=/run/systemd/system/$unit.d/50-lab-check.conf
case $action in
  start)
    if [ "${unit##*.}" = service ]; then
      mkdir -p "${override%/*}" && printf '[Service]\nRestart=no\n' > "$override" &&
        systemctl daemon-reload || exit $OCF_ERR_GENERIC
    fi
    # The tests would exceed the unit's StartLimitBurst. This command fails if the unit is not loaded.
    systemctl reset-failed "$unit" 2> /dev/null
    start_time=$(date +%s)
    systemctl start "$unit" && exit
    journalctl --unit "$unit" --since "@$start_time" --lines 30 --output cat
    exit $OCF_ERR_GENERIC
    ;;
  stop)
    systemctl stop "$unit" || exit $OCF_ERR_GENERIC
    [ ! -e "$override" ] || { rm "$override" && systemctl daemon-reload; } || exit $OCF_ERR_GENERIC
    ;;
  monitor | probe)
    [ "$(systemctl show --value --property LoadState "$unit")" != not-found ] || exit $OCF_ERR_INSTALLED
    systemctl is-active "$unit" && exit
    # A server that exited by itself has usually logged why.
    ! systemctl --quiet is-failed "$unit" || journalctl --unit "$unit" --boot --lines 12 --output cat
    exit $OCF_NOT_RUNNING
    ;;
  *) exit $OCF_ERR_UNIMPLEMENTED ;;
esac
