#!/bin/sh
# Prints the listening ports and the tail of each text file under /var/log, each with a `==> PATH <==` header.
# On RHEL 5, `ss -l` omits UDP sockets.
echo '==> ss -tuapn <=='
ss -tuapn | grep -E 'State|LISTEN|UNCONN'
find /var/log \( -name journal -o -name apt \) -prune -o -type f -size +0 ! -name dpkg.log ! -name alternatives.log \
  ! -name lastlog -print0 | xargs -0r grep -IlZ . | xargs -0r tail --verbose --lines=500
