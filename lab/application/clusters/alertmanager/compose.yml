# Alertmanager. A member advertises the address of its default route to its peers. The trial
# publishes each member's web port with `ports:`.
x-alertmanager: &alertmanager
  image: clusters
  restart: unless-stopped
  healthcheck:
    test: curl -fs "$$(hostname):9093/-/ready"
    interval: 20s
    start_period: 5m
    start_interval: 4s
services:
  alertmanager1:
    <<: *alertmanager
    hostname: alertmanager1
    command: sh /project/start.sh alertmanager1
    volumes: ['alertmanager1:/data', '.:/project:ro']
  alertmanager2:
    <<: *alertmanager
    hostname: alertmanager2
    command: sh /project/start.sh alertmanager2
    volumes: ['alertmanager2:/data', '.:/project:ro']
  alertmanager3:
    <<: *alertmanager
    hostname: alertmanager3
    command: sh /project/start.sh alertmanager3
    volumes: ['alertmanager3:/data', '.:/project:ro']
volumes: { alertmanager1: {}, alertmanager2: {}, alertmanager3: {} }
networks:
  default:
    driver: skein
    ipam: { driver: skein }
