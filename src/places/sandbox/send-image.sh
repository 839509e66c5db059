#!/bin/sh
# Usage: send-image.sh DIRECTORY PACK RECEIVER…
# Sends the OS image in DIRECTORY to another machine, by piping its root filesystem to the RECEIVER command, such as
# ssh. PACK is a shell command that archives the current directory to stdout.
# A pipeline's exit code is that of its last command. So if PACK fails, garbage is appended to the archive, which makes
# the receiver fail too.
directory=$1 pack=$2
shift 2
{ (cd "$directory/root" && sh -c "$pack") || echo incomplete; } | "$@"
