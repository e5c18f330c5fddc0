# RabbitMQ with a fixed list of peers. A node opens its port only after it has found them.
x-rabbit: &rabbit
  image: clusters
  restart: unless-stopped
  stop_grace_period: 1m
  user: rabbitmq
  init: true
  healthcheck:
    {
      test: [CMD, bash, -c, '</dev/tcp/127.0.0.1/5672'],
      interval: 20s,
      start_period: 5m,
      start_interval: 4s,
    }
services:
  rabbit1:
    <<: *rabbit
    hostname: rabbit1
    command: sh /project/start.sh rabbit1
    volumes: ['rabbit1:/var/lib/rabbitmq', '.:/project:ro']
  rabbit2:
    <<: *rabbit
    hostname: rabbit2
    command: sh /project/start.sh rabbit2
    volumes: ['rabbit2:/var/lib/rabbitmq', '.:/project:ro']
  rabbit3:
    <<: *rabbit
    hostname: rabbit3
    command: sh /project/start.sh rabbit3
    volumes: ['rabbit3:/var/lib/rabbitmq', '.:/project:ro']
volumes: { rabbit1: {}, rabbit2: {}, rabbit3: {} }
networks:
  default:
    driver: skein
    ipam: { driver: skein }
