services:
  proxy:
    image: caddy:2
    command: caddy reverse-proxy --from ${DOMAIN:-localhost} --to app:8000
    ports: ['80:80', '443:443']
    volumes: ['certificates:/data']
    depends_on: [app]
    restart: unless-stopped
    labels: { skein.hosts: vps }
  app:
    build: .
    init: true
    depends_on: [db]
    restart: unless-stopped
    networks: [default, private]
    labels: { skein.hosts: home }
  db:
    image: redis:8
    command: redis-server --protected-mode no --dir /data --appendonly yes
    volumes: ['visits:/data']
    restart: unless-stopped
    networks: [private]
    labels: { skein.hosts: home }
networks:
  default: { driver: skein, ipam: { driver: skein } }
  # An ordinary bridge, so the public server cannot reach the database.
  private:
volumes:
  certificates:
  visits:
