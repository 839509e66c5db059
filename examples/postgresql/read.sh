#!/bin/sh
# Prints every number that has been written.
exec ssh client "timeout -s KILL 5 psql -h 192.168.77.100 -U app shop -qAtc 'select n from orders'"
