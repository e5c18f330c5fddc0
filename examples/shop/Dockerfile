FROM debian:12-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends nginx-light redis-server python3 python3-redis curl iputils-ping \
 && rm -rf /var/lib/apt/lists/*
