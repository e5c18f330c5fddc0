services:
  traefik:
    image: traefik:v3.7
    command:
      - --providers.docker.endpoint=unix:///discovery/docker.sock
      - --providers.docker.exposedByDefault=false
      - --providers.docker.network=web
      - --providers.file.filename=/proxy/tls.yml
      # By default, Traefik would send requests to a stopping container for two more seconds.
      - --providers.providersThrottleDuration=100ms
      - --entryPoints.http.address=:80
      - --entryPoints.http.http.redirections.entryPoint.to=https
      - --entryPoints.https.address=:443
      - --entryPoints.https.http.tls=true
    volumes:
      # Instead of Docker's socket. Mount the folder: the socket in it is replaced.
      - /run/skein/discovery:/discovery:ro
      - ./:/proxy:ro
    labels: { skein.publish: '80,443', skein.spread: 'true' }
    # SELinux would refuse the socket, and the files of this folder.
    security_opt: ['label=disable']
    restart: unless-stopped
    networks: [web]
networks:
  web: { external: true }
