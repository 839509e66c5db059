name: postgresql
hypervisor: container
guests: { db1: {}, db2: {}, client: { cluster: false } }
setup:
  packages: [postgresql]
  files:
    - { from: ha.conf, to: /etc/postgresql-common/ha.conf }
    - { from: pg_hba.conf, to: /etc/postgresql-common/pg_hba.conf }
  run:
    # Pacemaker runs the server, so remove Debian's. The links keep the version number out of the other files.
    - pg_dropcluster --stop "$(ls /etc/postgresql)" main
    - ln -s /usr/lib/postgresql/*/bin/pg_ctl /usr/lib/postgresql/*/bin/psql /usr/local/bin/
    # Debian 12's "crm_attribute -p" rejects the score -INFINITY, which the agent needs. crm_master does the same job.
    - sed -i 's/crm_attribute -p /crm_master -l reboot /' /usr/lib/ocf/lib/heartbeat/ocf-shellfuncs
    # Whenever one of the two files changes, a running server reloads it.
    - command: su - postgres -c '! pg_ctl status -D data || pg_ctl reload -D data'
      files: [ha.conf, pg_hba.conf]
cluster:
  resources: resources.crm
  health: health.sh
  # Runs once, on db1. Each command starts afresh, so it can be repeated after a failure or an interruption.
  bootstrap:
    - |
      su - postgres -c 'sh -e' << 'END'
      pg_ctl stop -D data -m immediate 2> /dev/null || true
      rm -rf data
      pg_ctl initdb -D data
      echo "include '/etc/postgresql-common/ha.conf'" >> data/postgresql.conf
      pg_ctl start -D data -l bootstrap.log
      createuser app
      createdb -O app shop
      psql -h db1 -U app shop -c 'create table orders (n bigint primary key)'
      pg_ctl stop -D data
      END
    - |
      set -e
      su - postgres -c 'pg_ctl restart -D data -l bootstrap.log'
      ssh db2 "su - postgres -c 'rm -rf data && pg_basebackup -h db1 -c fast -D data'"
      su - postgres -c 'pg_ctl stop -D data'
  # A former primary may have writes that its successor lacks, so the agent will not start it until it has a new copy.
  rejoin:
    - rm -rf ~postgres/data ~postgres/tmp/PGSQL.lock
    - su - postgres -c 'pg_basebackup -h 192.168.77.100 -c fast -D data'
clients: { write: write.sh, read: read.sh }
