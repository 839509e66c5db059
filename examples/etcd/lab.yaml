name: etcd
hypervisor: container
guests: { e1: {}, e2: {}, e3: {} }
setup:
  packages: [etcd-server, etcd-client]
  files:
    - { from: etcd.conf, to: /etc/systemd/system/etcd.service.d/cluster.conf }
  run:
    - { command: systemctl daemon-reload && systemctl restart --no-block etcd, files: [etcd.conf] }
cluster: { stack: none, health: health.sh, units: [etcd] }
clients: { write: write.sh, read: read.sh }
