#!/bin/sh
# Usage: create-ssh-key.sh DIRECTORY
# Creates an SSH key and client configuration unless they already exist.
set -e
[ ! -e "$1/known_hosts" ] || exit 0
rm -rf "$1"
mkdir -m 700 "$1"
cd "$1"
ssh-keygen -q -t ed25519 -N '' -f id_ed25519
cp id_ed25519.pub authorized_keys
# fence_virtd queries the other hosts over SSH. With the default timeouts, it would take 30 s to detect a dead host.
printf 'ConnectTimeout 3\nServerAliveInterval 3\n' > config
echo "* $(cat id_ed25519.pub)" > known_hosts
