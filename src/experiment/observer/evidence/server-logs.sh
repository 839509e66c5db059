#!/bin/sh
# Usage: server-logs.sh SINCE_UNIX_TIME PATTERN
# Prints the tail of each log whose path matches PATTERN and that was modified since the given time, under a
# `==> PATH <==` header. Access logs are left out, because they record requests rather than the server's problems.
# So are the journal and the cluster stack's logs, which lab collects separately.
find /var/log -regextype posix-extended \( -name journal -o -name pacemaker -o -name corosync \) -prune -o \
  -type f -size +0 -newermt "@$1" -iregex "/var/log/.*($2).*" ! -name '*access*' ! -name '*.gz' \
  -exec tail --verbose --lines=1000 {} +
