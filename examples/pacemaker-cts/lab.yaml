# Three nodes for Pacemaker's Cluster Test Suite (CTS). Run ./get-cts.sh first.
name: pacemaker-cts
hypervisor: container
guests: { molly: {}, frederick: {}, tigger: {} }
setup:
  packages:
    - gcc # for cts-exec-helper
    - pacemaker-dev
    - iptables # SplitBrain cuts the network
    - iputils-ping # for ocf:pacemaker:ping
    - psmisc # ComponentFail calls killall
    - python3-systemd # for pacemaker-cts-dummyd
  run:
    # The Remote tests need pacemaker-remote beside pacemaker. apt refuses that, because the two packages conflict.
    - |
      set -e
      cd /tmp
      apt-get update -o Acquire::Languages=none
      apt-get download pacemaker-remote
      dpkg --fsys-tarfile pacemaker-remote_*.deb | tar -x -C / --keep-directory-symlink
