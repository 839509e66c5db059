#!/bin/sh
# Inserts its argument. mariadb runs in the client guest, so you need not install it.
exec ssh client "timeout 5 mariadb -h 192.168.77.100 -uapp -papp shop -e 'insert into orders values ($1)'"
