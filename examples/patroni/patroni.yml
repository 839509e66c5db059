scope: lab
restapi: { listen: 0.0.0.0:8008 }
etcd3: { host: dcs:2379 }
bootstrap:
  dcs:
    synchronous_mode: true
    synchronous_mode_strict: true
    # In seconds. Patroni's defaults are 30, 10 and 10.
    ttl: 20
    loop_wait: 2
    retry_timeout: 5
    postgresql: { use_pg_rewind: true, parameters: { shared_buffers: 32MB, wal_keep_size: 128MB } }
  initdb: [data-checksums]
  post_bootstrap: psql -c 'create table numbers (n bigint); create table reads ()'
postgresql:
  listen: 0.0.0.0:5432
  bin_dir: /usr/lib/postgresql/15/bin
  data_dir: /var/lib/postgresql/patroni
  # Nobody needs a password, because only the lab reaches these guests.
  pg_hba: [local all all trust, host all all all trust, host replication all all trust]
  authentication: { superuser: { username: postgres }, replication: { username: replicator } }
