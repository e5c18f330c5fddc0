# A whole Skein: three NATS servers, three managers, the services twice, the gateway, and three
# hosts that are containers. docs/guides/test-cluster.md has the requirements and more commands.
#   docker-compose up              (or `docker compose`)
#   docker-compose run --rm skein host list
# No container mounts a file of the clone, which a strict umask or SELinux would keep from it.

x-image:
  &image # `up` keeps an image that it has built. Raise the number when this file needs a newer image.
  image: ${SKEIN_IMAGE:-skein:stack-2}
  # Compose builds the image for `init`. By default, it would first try to pull it, and warn.
  pull_policy: never

x-limits: &limits
  read_only: true
  cap_drop: [ALL]
  security_opt:
    # Docker from snap starts no container with this option.
    - &no-new-privileges no-new-privileges:${SKEIN_NO_NEW_PRIVILEGES:-true}
  restart: unless-stopped
  pids_limit: 200
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: '3' }

x-service: &service
  <<: [*image, *limits]
  tmpfs: ['/tmp:size=16m']
  stop_grace_period: 10s
  healthcheck: &healthcheck
    test: [CMD, skein-healthy]
    interval: 5s
    retries: 6
    # `up` fails as soon as a container is unhealthy, so these times must do for a busy machine.
    timeout: 15s
    start_period: 3m
  depends_on:
    init: { condition: service_completed_successfully }
    nats-1: { condition: service_healthy }
    nats-2: { condition: service_healthy }
    nats-3: { condition: service_healthy }

x-environment: &environment
  SKEIN_NATS_URL: nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222
  SKEIN_LOG_LEVEL: ${SKEIN_LOG_LEVEL:-info}
  OTEL_EXPORTER_OTLP_ENDPOINT: ${OTEL_EXPORTER_OTLP_ENDPOINT:-}
  OTEL_TRACES_SAMPLER: ${OTEL_TRACES_SAMPLER:-}
  OTEL_TRACES_SAMPLER_ARG: ${OTEL_TRACES_SAMPLER_ARG:-}

# Of the services that use the store. Without an address the managers keep it.
x-stored: &stored
  <<: *environment
  SKEIN_STORE: ${SKEIN_STORE:-}
  SKEIN_STORE_USER: ${SKEIN_STORE_USER:-}
  SKEIN_STORE_PASSWORD: ${SKEIN_STORE_PASSWORD:-}

x-nats: &nats
  <<: *limits
  image: ${SKEIN_NATS_IMAGE:-nats:2.15.1-alpine}
  user: '10001:0'
  entrypoint: [nats-server, -c, /etc/nats/keys/nats.conf]
  command: []
  volumes: ['keys-nats:/etc/nats/keys:ro']
  mem_limit: 128m
  healthcheck:
    # Compose passes the user's proxy to containers, and BusyBox's wget ignores `no_proxy`.
    test: [CMD, wget, -Y, 'off', -q, -O, /dev/null, 'http://127.0.0.1:8222/healthz']
    interval: 2s
    timeout: 5s
    retries: 15
  depends_on:
    init: { condition: service_completed_successfully }

x-consensus: &consensus
  <<: *service
  command: [consensus]
  mem_limit: 384m

x-manager: &manager
  <<: *environment
  SKEIN_VOTERS: m1,m2,m3
  SKEIN_DATA_DIR: /var/lib/skein

x-ipam: &ipam
  <<: *service
  command: [ipam]
  volumes: ['keys-ipam:/keys:ro']
  mem_limit: 192m

x-registry: &registry
  <<: *service
  command: [registry]
  mem_limit: 256m

services:
  # Makes the keys, certificates and tokens, gives each service its own, and ends.
  init:
    <<: *image
    build: { context: ., dockerfile: deploy/Dockerfile }
    entrypoint: [skein-hand-out]
    command: []
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    security_opt: [*no-new-privileges]
    mem_limit: 256m
    tmpfs: ['/tmp:size=16m']
    volumes:
      - authority:/authority
      - keys-nats:/hand-out/nats
      - keys-consensus:/hand-out/consensus
      - keys-ipam:/hand-out/ipam
      - keys-registry:/hand-out/registry
      - keys-gateway:/hand-out/gateway
      - keys-agent:/hand-out/agent
      - keys-client:/hand-out/client

  nats-1:
    <<: *nats
    environment: &nats-1
      NATS_SERVER_NAME: nats-1
      NATS_CERT: /etc/nats/keys/nats-1.pem
      NATS_KEY: /etc/nats/keys/nats-1.key
    ports: ['127.0.0.1:${SKEIN_NATS_PORT:-4222}:4222']
  nats-2:
    <<: *nats
    environment:
      NATS_SERVER_NAME: nats-2
      NATS_CERT: /etc/nats/keys/nats-2.pem
      NATS_KEY: /etc/nats/keys/nats-2.key
  nats-3:
    <<: *nats
    environment:
      NATS_SERVER_NAME: nats-3
      NATS_CERT: /etc/nats/keys/nats-3.pem
      NATS_KEY: /etc/nats/keys/nats-3.key

  consensus-1:
    <<: *consensus
    environment: { <<: *manager, SKEIN_REPLICA_ID: m1 }
    volumes: ['keys-consensus:/keys:ro', 'data-m1:/var/lib/skein']
  consensus-2:
    <<: *consensus
    environment: { <<: *manager, SKEIN_REPLICA_ID: m2 }
    volumes: ['keys-consensus:/keys:ro', 'data-m2:/var/lib/skein']
  consensus-3:
    <<: *consensus
    environment: { <<: *manager, SKEIN_REPLICA_ID: m3 }
    volumes: ['keys-consensus:/keys:ro', 'data-m3:/var/lib/skein']

  ipam-1:
    <<: *ipam
    environment: { <<: *stored, SKEIN_REPLICA_ID: ipam-1 }
  ipam-2:
    <<: *ipam
    environment: { <<: *stored, SKEIN_REPLICA_ID: ipam-2 }

  registry-1:
    <<: *registry
    environment:
      <<: *stored
      SKEIN_REPLICA_ID: registry-1
      SKEIN_DATA_DIR: /var/lib/skein
    volumes: ['keys-registry:/keys:ro', 'data-registry-1:/var/lib/skein']
  registry-2:
    <<: *registry
    environment:
      <<: *stored
      SKEIN_REPLICA_ID: registry-2
      SKEIN_DATA_DIR: /var/lib/skein
    volumes: ['keys-registry:/keys:ro', 'data-registry-2:/var/lib/skein']

  gateway:
    <<: *service
    command: [gateway]
    environment:
      <<: *stored
      SKEIN_HTTP_ADDRESS: 0.0.0.0
      SKEIN_REPLICA_ID: gateway-1
      SKEIN_METRICS_TARGETS: consensus/m1,consensus/m2,consensus/m3,ipam/ipam-1,ipam/ipam-2,registry/registry-1,registry/registry-2,gateway/gateway-1
    ports: ['127.0.0.1:${SKEIN_HTTP_PORT:-8480}:8480']
    volumes: ['keys-gateway:/keys:ro']
    mem_limit: 256m
    # Not only that it runs: that a leader answers through it.
    healthcheck:
      <<: *healthcheck
      test:
        - CMD
        - node
        - -e
        - "fetch('http://127.0.0.1:8480/readyz').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"
      retries: 12

  # Hosts. Each is root over the network of its container, and nothing more: no power over files, devices or the machine's network.
  agent:
    <<: *service
    command: [host-agent]
    scale: 3
    user: '0:0'
    cap_add: [NET_ADMIN, NET_BIND_SERVICE, NET_RAW, SYS_ADMIN]
    # SYS_ADMIN makes and enters network namespaces. The rules of AppArmor and SELinux for
    # containers forbid the mounts that keep them.
    security_opt: [*no-new-privileges, 'apparmor:unconfined', 'label:disable']
    environment: *environment
    volumes: ['keys-agent:/keys:ro', 'identities:/var/lib/skein']
    # The namespaces of networks and of what is attached by hand are mounted below /run/netns.
    tmpfs: ['/run:size=16m', '/tmp:size=16m', '/etc/netns:size=1m']
    mem_limit: 192m

  # Ends the output of `up` with the page's address, and hands the credentials to a user.
  welcome:
    <<: [*image, *limits]
    entrypoint: [welcome]
    command: []
    network_mode: none
    environment:
      SKEIN_URL: http://127.0.0.1:${SKEIN_HTTP_PORT:-8480}
      NATS_URL: tls://127.0.0.1:${SKEIN_NATS_PORT:-4222}
    volumes: ['keys-client:/keys:ro']
    mem_limit: 32m
    depends_on:
      gateway: { condition: service_healthy }
      agent: { condition: service_healthy }

  # The command line, for one command: docker-compose run --rm skein network list
  skein:
    <<: [*image, *limits]
    profiles: [tools]
    restart: 'no'
    entrypoint: [skein-service, cli]
    environment: { SKEIN_URL: 'http://gateway:8480' }
    volumes: ['keys-client:/keys:ro']
    tmpfs: ['/tmp:size=16m']
    mem_limit: 256m

volumes:
  # The keys of everything. Nothing that runs reads it; keep a copy of it offline.
  authority:
  keys-nats:
  keys-consensus:
  keys-ipam:
  keys-registry:
  keys-gateway:
  keys-agent:
  keys-client:
  data-m1:
  data-m2:
  data-m3:
  data-registry-1:
  data-registry-2:
  # The hosts' own keys.
  identities:
