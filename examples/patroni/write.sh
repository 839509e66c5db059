#!/bin/sh
exec "$(dirname "$0")/sql.sh" "insert into numbers values ($1)"
