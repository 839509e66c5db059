#!/bin/sh
exec "$(dirname "$0")/write.sh" read
