# Prometheus for a cluster of Skein. docs/guides/monitoring.md has the steps.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  # All services and agents, through the gateway of one manager.
  - job_name: skein
    scheme: https
    authorization: &token { credentials_file: token }
    tls_config: &certificate { ca_file: ca.pem }
    http_sd_configs:
      - url: https://MANAGER:8480/v1/metrics/targets
        authorization: *token
        tls_config: *certificate

  # The containers of all hosts that are in the network `monitoring` and have the label `prometheus.io/port`.
  - job_name: containers
    docker_sd_configs:
      - host: unix:///discovery/docker.sock
        refresh_interval: 15s
        match_first_network: false
        filters: [{ name: label, values: [prometheus.io/port] }]
    relabel_configs:
      - { source_labels: [__meta_docker_network_name], regex: monitoring, action: keep }
      - source_labels: [__meta_docker_network_ip, __meta_docker_container_label_prometheus_io_port]
        separator: ':'
        target_label: __address__
      - source_labels: [__meta_docker_container_label_prometheus_io_path]
        regex: (.+)
        target_label: __metrics_path__
      - { source_labels: [__meta_docker_container_name], regex: /(.*), target_label: container }
