#!/bin/sh
# Runs on each node. Succeeds once it is connected to its peer and both disks are up to date.
grep -q 'cs:Connected .* ds:UpToDate/UpToDate' /proc/drbd || { grep cs: /proc/drbd >&2; exit 1; }
