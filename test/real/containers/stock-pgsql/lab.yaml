# The usual recipe for the pgsql agent, without lab's bootstrap and rejoin keys.
name: stock-pgsql
hypervisor: container
image: { install: { debian: bookworm } }
storage: none
guests:
  pg1:
    setup:
      run:
        - |
          set -e
          pg_ctlcluster 15 main restart
          runuser -u postgres -- psql -c "create role app login" -c "create role repl login replication" -c "create database shop owner app"
          runuser -u postgres -- psql shop -c "create table orders (n bigint primary key)" -c "alter table orders owner to app"
  pg2:
    setup:
      run:
        - |
          set -e
          pg_ctlcluster 15 main stop || true
          rm -rf /var/lib/postgresql/15/main
          runuser -u postgres -- pg_basebackup -h pg1 -U repl -c fast -D /var/lib/postgresql/15/main
          ssh pg1 pg_ctlcluster 15 main stop
setup:
  packages: [postgresql]
  run:
    - |
      set -e
      cd /etc/postgresql/15/main
      echo manual > start.conf
      systemctl disable postgresql
      cat > conf.d/ha.conf <<END
      listen_addresses = '*'
      cluster_name = '$(uname -n)'
      shared_buffers = 16MB
      wal_keep_size = 128MB
      wal_sender_timeout = 10s
      wal_receiver_status_interval = 2s
      restart_after_crash = off
      END
      echo 'host replication repl 192.168.77.0/24 trust' >> pg_hba.conf
      echo 'host shop app 192.168.77.0/24 trust' >> pg_hba.conf
    # Pacemaker 2.1.5 misreads "-v -INFINITY", so the packaged agent cannot start.
    - sed -i /CAN_NOT_PROMOTE=/s/INFINITY/1000000/ /usr/lib/ocf/resource.d/heartbeat/pgsql
cluster:
  resources: resources.crm
