FROM debian:13-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends etcd-server patroni python3-etcd postgresql curl \
 && rm -rf /var/lib/apt/lists/*
