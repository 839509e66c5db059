#!/bin/sh
# Prints every number that has been written. wsrep_sync_wait makes the node apply pending writes first.
query='set wsrep_sync_wait = 1; select n from orders'
exec ssh client "timeout 5 mariadb -h 192.168.77.100 -uapp -papp shop -NBe '$query'"
