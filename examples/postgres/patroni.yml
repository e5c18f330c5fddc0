# The settings that all members share. Their names and passwords come from compose.yml.
scope: postgres
restapi:
  listen: 0.0.0.0:8008
etcd3:
  hosts: etcd1:2379,etcd2:2379,etcd3:2379
  protocol: https
  cacert: /tls/ca.crt
  cert: /tls/own.crt
  key: /tls/own.key
bootstrap:
  initdb: [data-checksums, encoding: UTF8]
  dcs:
    # A leader that is silent for `ttl` seconds is replaced. Patroni accepts no less than 20.
    ttl: 20
    loop_wait: 2
    retry_timeout: 9
    # A commit returns when one of the replicas has it too.
    synchronous_mode: quorum
    synchronous_mode_strict: true
    postgresql: { use_pg_rewind: true }
postgresql:
  listen: 0.0.0.0:5432
  data_dir: /var/lib/postgresql/data
  bin_dir: /usr/lib/postgresql/17/bin
  use_unix_socket: true
  basebackup: { checkpoint: fast }
  pg_hba:
    - local all all peer
    - host all all all scram-sha-256
    - host replication replicator samenet scram-sha-256
