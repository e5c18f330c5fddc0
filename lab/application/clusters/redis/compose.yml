# Redis with Sentinel. A sentinel is healthy only while it reaches its peers.
x-redis: &redis
  image: clusters
  restart: unless-stopped
  working_dir: /data
  environment: [ANNOUNCE_NAMES]
  healthcheck: { test: [CMD, redis-cli, ping], interval: 20s, start_period: 5m, start_interval: 4s }
x-sentinel: &sentinel
  <<: *redis
  healthcheck:
    test: redis-cli -p 26379 sentinel ckquorum main | grep ^OK
    interval: 20s
    start_period: 5m
    start_interval: 4s
services:
  redis1:
    <<: *redis
    hostname: redis1
    command: sh /project/redis.sh redis1
    volumes: ['redis1:/data', '.:/project:ro']
  sentinel1:
    <<: *sentinel
    hostname: sentinel1
    command: sh /project/sentinel.sh sentinel1
    volumes: ['sentinel1:/data', '.:/project:ro']
    depends_on: [redis1]
  redis2:
    <<: *redis
    hostname: redis2
    command: sh /project/redis.sh redis2
    volumes: ['redis2:/data', '.:/project:ro']
  sentinel2:
    <<: *sentinel
    hostname: sentinel2
    command: sh /project/sentinel.sh sentinel2
    volumes: ['sentinel2:/data', '.:/project:ro']
    depends_on: [redis2]
  redis3:
    <<: *redis
    hostname: redis3
    command: sh /project/redis.sh redis3
    volumes: ['redis3:/data', '.:/project:ro']
  sentinel3:
    <<: *sentinel
    hostname: sentinel3
    command: sh /project/sentinel.sh sentinel3
    volumes: ['sentinel3:/data', '.:/project:ro']
    depends_on: [redis3]
volumes: { redis1: {}, redis2: {}, redis3: {}, sentinel1: {}, sentinel2: {}, sentinel3: {} }
networks:
  default:
    driver: skein
    ipam: { driver: skein }
