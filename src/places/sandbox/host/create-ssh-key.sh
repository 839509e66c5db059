#!/bin/sh
# Usage: create-ssh-key.sh DIRECTORY
# Creates the ~/.ssh directory with which a lab's sandbox hosts log in to each other, unless it already exists. They all
# share one key pair, which serves as both their login key and their host key.
set -e
# This file is written last, so a directory without it is left over from an interrupted run.
if [ -e "$1/known_hosts" ]; then exit 0; fi
rm -rf "$1"
mkdir -m 700 "$1"
cd "$1"
ssh-keygen -q -t ed25519 -N '' -f id_ed25519
cp id_ed25519.pub authorized_keys
# fence_virtd queries the other hosts over SSH. With the default timeouts, it would take 30 s to detect a dead host.
printf 'ConnectTimeout 3\nServerAliveInterval 3\n' > config
echo "* $(cat id_ed25519.pub)" > known_hosts
