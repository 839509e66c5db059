name: galera
hypervisor: container
guests: { db1: {}, db2: {}, db3: {}, client: { cluster: false } }
setup:
  packages: [mariadb-server]
  files:
    - { from: galera.cnf, to: /etc/mysql/galera.cnf }
    - { from: shop.sql, to: /root/shop.sql }
  run:
    # Any node may be chosen to found the cluster, so each starts with the same schema.
    - systemctl start mariadb && mariadb < /root/shop.sql
    # From here on, Pacemaker runs the server.
    - systemctl disable --now mariadb
    - install -d -o mysql /var/log/mysql
cluster:
  resources: resources.crm
  health: health.sh
clients: { write: write.sh, read: read.sh }
