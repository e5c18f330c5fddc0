# MariaDB with Galera. A node opens its port only after it has got the data from a peer.
x-galera: &galera
  image: clusters
  restart: unless-stopped
  stop_grace_period: 1m
  init: true
  healthcheck:
    { test: [CMD, mariadb-admin, ping], interval: 20s, start_period: 5m, start_interval: 4s }
services:
  galera1:
    <<: *galera
    hostname: galera1
    command: sh /project/start.sh galera1
    volumes: ['galera1:/data', '.:/project:ro']
  galera2:
    <<: *galera
    hostname: galera2
    command: sh /project/start.sh galera2
    volumes: ['galera2:/data', '.:/project:ro']
  galera3:
    <<: *galera
    hostname: galera3
    command: sh /project/start.sh galera3
    volumes: ['galera3:/data', '.:/project:ro']
volumes: { galera1: {}, galera2: {}, galera3: {} }
networks:
  default:
    driver: skein
    ipam: { driver: skein }
