name: patroni
hypervisor: container
guests: { p1: {}, p2: {}, p3: {}, dcs: { cluster: false } }
setup:
  packages: [etcd-server, patroni, python3-etcd, postgresql, curl]
  files:
    - { from: etcd.conf, to: /etc/systemd/system/etcd.service.d/cluster.conf }
    - { from: patroni.conf, to: /etc/systemd/system/patroni.service.d/cluster.conf }
    - { from: patroni.yml, to: /etc/patroni/config.yml }
    - { from: set-mode.sh, to: /usr/local/sbin/set-mode, mode: 0755 }
  run:
    - pg_dropcluster --stop 15 main # Debian's own database has the port of Patroni's.
    - { command: systemctl daemon-reload && systemctl restart --no-block etcd, files: [etcd.conf] }
    - { command: set-mode, files: [patroni.yml] }
cluster: { stack: none, health: health.sh, units: [patroni] }
clients: { write: write.sh, read: read.sh }
