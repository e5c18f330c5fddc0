# Runs Prometheus with the files of this folder. docs/guides/monitoring.md has the steps.
name: monitoring
services:
  prometheus:
    image: prom/prometheus:v3
    command: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/prometheus]
    volumes:
      - ./:/etc/prometheus:ro
      - data:/prometheus
      # Instead of Docker's socket. Mount the folder: the socket in it is replaced.
      - /run/skein/discovery:/discovery:ro
    # SELinux would refuse the socket, and the files of this folder.
    security_opt: ['label=disable']
    restart: unless-stopped
    networks: [monitoring]
volumes:
  data: {}
networks:
  monitoring: { external: true }
