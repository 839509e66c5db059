#!/bin/sh
# Runs its argument as one transaction on the first guest that takes writes.
exec psql -XqAt "host=p1,p2,p3 user=postgres target_session_attrs=read-write connect_timeout=2" -c "$1"
