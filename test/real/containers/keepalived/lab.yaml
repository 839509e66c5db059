name: keepalived
hypervisor: container
guests: { k1: {}, k2: {} }
setup:
  packages: [keepalived]
  files: [{ from: keepalived.conf, to: /etc/keepalived/keepalived.conf }]
cluster: { stack: none, health: health.sh, units: [keepalived] }
