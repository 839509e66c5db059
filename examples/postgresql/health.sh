#!/bin/sh
# Runs on each node. Fails on a replica until it has caught up, because the agent does not let it take over before then.
attribute() { crm_attribute --lifetime reboot --name "$1" --query --quiet --default none; }
status=$(attribute pgsql-status) && score=$(attribute master-pgsql) || exit
case $status,$score in
  HS:*,-INFINITY) echo "the replica has not caught up, and cannot take over (pgsql-status is $status)" >&2; exit 1 ;;
esac
