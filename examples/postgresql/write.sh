#!/bin/sh
# Inserts its argument. psql runs in the client guest, so you need not install it.
exec ssh client "timeout -s KILL 5 psql -h 192.168.77.100 -U app shop -qAtc 'insert into orders values ($1)'"
