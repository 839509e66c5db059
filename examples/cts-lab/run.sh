#!/bin/sh
# Usage: run.sh [CTS_LAB_OPTION…] [COUNT]
# Runs COUNT random tests from Pacemaker's cts-lab. Run `lab up` first.
set -e

# cts-lab logs in to every guest, but only cluster nodes have an SSH key.
key=$(lab ssh exerciser -- 'test -e .ssh/id_ed25519 || ssh-keygen -q -t ed25519 -N "" -f .ssh/id_ed25519
  ssh-keyscan node1 node2 node3 exerciser > .ssh/known_hosts 2> /dev/null
  cat .ssh/id_ed25519.pub')
lab ssh --all -- "grep -qF '$key' .ssh/authorized_keys || echo '$key' >> .ssh/authorized_keys"

lab ssh exerciser -- /usr/share/pacemaker/tests/cts-lab --nodes 'node1 node2 node3' --outputfile /root/cts.log \
  --clobber-cib --populate-resources --test-ip-base 192.168.77.100 --stonith xvm \
  --stonith-args pcmk_host_list=all --yes "$@"
