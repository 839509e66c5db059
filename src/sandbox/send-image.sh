#!/bin/sh
# Usage: send-image.sh DIRECTORY PACK COMMAND…
# Sends the system of the image in DIRECTORY to COMMAND. PACK is a line for sh that prints the current directory as an
# archive. If it fails, the word at the end damages the archive, so that unpacking fails too.
directory=$1 pack=$2
shift 2
{ (cd "$directory/root" && sh -c "$pack") || echo incomplete; } | "$@"
