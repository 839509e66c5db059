#!/bin/sh
# The read writes too. Otherwise an old primary that has just woken up would answer with its old data.
exec "$(dirname "$0")/sql.sh" 'insert into reads default values; select n from numbers'
