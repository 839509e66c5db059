#!/bin/sh
# Runs in each guest. The primary prints its name. A replica is healthy if the cluster is ready for a failover.
ask() { curl -sf -m 3 "http://localhost:8008/$1"; }
fail() { echo "$1" >&2; exit 1; }

ask primary > /dev/null && exec uname -n
ask replica > /dev/null || fail 'Patroni runs neither a primary nor a replica'
receiver=$(/usr/lib/postgresql/15/bin/psql -U postgres -h localhost -Atc 'select status from pg_stat_wal_receiver')
[ "$receiver" = streaming ] || fail 'the replica receives nothing from a primary'
# In this mode, Patroni promotes only the synchronous standby.
if ask config | grep -q '"synchronous_mode": true'; then
  ask cluster | grep -q sync_standby || fail 'there is no synchronous standby'
fi
