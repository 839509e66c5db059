name: drbd
hypervisor: kvm # DRBD is a kernel module, so it needs VMs
guests:
  web1: &node { memory: 768M, disks: { data: 64M } }
  web2: *node
disks: {} # DRBD takes the place of a shared disk
setup:
  packages: [drbd-utils, apache2, curl]
  files:
    - { from: web.res, to: /etc/drbd.d/web.res }
    - { from: orders.cgi, to: /usr/lib/cgi-bin/orders, mode: 0755 }
  run:
    - sed -i 's/usage-count yes/usage-count no/' /etc/drbd.d/global_common.conf
    # Debian starts Apache at boot. Here, Pacemaker runs it.
    - systemctl disable --now apache2 && a2enmod cgid
cluster:
  resources: resources.crm
  health: health.sh
  # Runs once, on web1.
  bootstrap:
    - drbdadm create-md web && drbdadm up web
    - ssh web2 'drbdadm create-md web && drbdadm up web'
    # Both disks are empty, so skip the first sync.
    - drbdadm wait-connect web && drbdadm new-current-uuid --clear-bitmap web/0
    - drbdadm primary web
    - install -o www-data /dev/null /var/www/html/orders && mkfs.ext4 -d /var/www/html /dev/drbd1
    - drbdadm secondary web && ssh web2 drbdadm down web && drbdadm down web
clients: { write: client.sh, read: client.sh }
