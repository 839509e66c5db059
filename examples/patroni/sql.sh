#!/bin/sh
# Runs its argument as one transaction on the first guest that takes writes.
hosts=$(echo "$LAB_GUESTS" | tr ' ' ,)
exec psql -XqAt "host=$hosts user=postgres target_session_attrs=read-write connect_timeout=2" -c "$1"
