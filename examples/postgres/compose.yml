# One member of etcd and one of Patroni for each of three hosts.
# On the first host, run `docker compose up -d patroni1`, and so on.
x-etcd: &etcd
  image: patroni
  restart: unless-stopped
  labels: { part: etcd }
  environment:
    # Compose passes the user's proxy to containers, and etcd and curl would use it.
    NO_PROXY: '*'
    no_proxy: '*'
    ETCD_DATA_DIR: /data
    ETCD_INITIAL_CLUSTER: etcd1=https://etcd1:2380,etcd2=https://etcd2:2380,etcd3=https://etcd3:2380
    ETCD_LISTEN_PEER_URLS: https://0.0.0.0:2380
    ETCD_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
    ETCD_LISTEN_METRICS_URLS: http://127.0.0.1:2381
    ETCD_CLIENT_CERT_AUTH: 'true'
    ETCD_TRUSTED_CA_FILE: /tls/ca.crt
    ETCD_CERT_FILE: /tls/own.crt
    ETCD_KEY_FILE: /tls/own.key
    ETCD_PEER_CLIENT_CERT_AUTH: 'true'
    ETCD_PEER_TRUSTED_CA_FILE: /tls/ca.crt
    ETCD_PEER_CERT_FILE: /tls/own.crt
    ETCD_PEER_KEY_FILE: /tls/own.key
    ETCD_HEARTBEAT_INTERVAL: 250
    ETCD_ELECTION_TIMEOUT: 2000
    ETCD_AUTO_COMPACTION_RETENTION: 1h
  healthcheck:
    test: [CMD, curl, -fs, '127.0.0.1:2381/health']
    interval: 10s
    start_period: 10m

x-patroni: &patroni
  image: patroni
  command: patroni /etc/patroni.yml
  user: postgres
  init: true
  restart: unless-stopped
  env_file: secrets/passwords.env
  # All members have the name `primary`, but only the leader passes its check.
  networks:
    default:
      aliases: [primary]
  labels:
    part: patroni
    skein.alias.primary.check: http:8008/primary,interval=1s,timeout=3s
    skein.alias.primary.reset-on-failure: 'true'

services:
  etcd1:
    <<: *etcd
    hostname: etcd1
    command: etcd --name etcd1 --initial-advertise-peer-urls https://etcd1:2380 --advertise-client-urls https://etcd1:2379
    volumes: ['etcd1:/data', './secrets/etcd1:/tls:ro,z']
  patroni1:
    <<: *patroni
    hostname: patroni1
    depends_on: { etcd1: { condition: service_healthy } }
    environment:
      PATRONI_NAME: patroni1
      PATRONI_RESTAPI_CONNECT_ADDRESS: patroni1:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: patroni1:5432
    volumes:
      - patroni1:/var/lib/postgresql
      - ./patroni.yml:/etc/patroni.yml:ro,z
      - ./secrets/patroni:/tls:ro,z

  etcd2:
    <<: *etcd
    hostname: etcd2
    command: etcd --name etcd2 --initial-advertise-peer-urls https://etcd2:2380 --advertise-client-urls https://etcd2:2379
    volumes: ['etcd2:/data', './secrets/etcd2:/tls:ro,z']
  patroni2:
    <<: *patroni
    hostname: patroni2
    depends_on: { etcd2: { condition: service_healthy } }
    environment:
      PATRONI_NAME: patroni2
      PATRONI_RESTAPI_CONNECT_ADDRESS: patroni2:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: patroni2:5432
    volumes:
      - patroni2:/var/lib/postgresql
      - ./patroni.yml:/etc/patroni.yml:ro,z
      - ./secrets/patroni:/tls:ro,z

  etcd3:
    <<: *etcd
    hostname: etcd3
    command: etcd --name etcd3 --initial-advertise-peer-urls https://etcd3:2380 --advertise-client-urls https://etcd3:2379
    volumes: ['etcd3:/data', './secrets/etcd3:/tls:ro,z']
  patroni3:
    <<: *patroni
    hostname: patroni3
    depends_on: { etcd3: { condition: service_healthy } }
    environment:
      PATRONI_NAME: patroni3
      PATRONI_RESTAPI_CONNECT_ADDRESS: patroni3:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: patroni3:5432
    volumes:
      - patroni3:/var/lib/postgresql
      - ./patroni.yml:/etc/patroni.yml:ro,z
      - ./secrets/patroni:/tls:ro,z

volumes: { etcd1: {}, etcd2: {}, etcd3: {}, patroni1: {}, patroni2: {}, patroni3: {} }

networks:
  default:
    driver: skein
    ipam: { driver: skein }
