services:
  # On the public server.
  proxy:
    image: caddy:2
    command: caddy reverse-proxy --from ${DOMAIN:-localhost} --to app:8000
    ports: ['80:80', '443:443']
    volumes: ['certificates:/data']
    restart: unless-stopped
  # At home.
  app:
    image: shop
    command: python3 /web.py
    init: true
    volumes: ['../shop/web.py:/web.py:ro,z']
    depends_on: [db]
    restart: unless-stopped
    networks: [default, private]
  db:
    image: shop
    command: redis-server --protected-mode no --dir /data --appendonly yes
    volumes: ['visits:/data']
    restart: unless-stopped
    networks: { private: { aliases: [cache] } }
networks:
  default: { driver: skein, ipam: { driver: skein } }
  # An ordinary bridge, so the public server cannot reach the database.
  private:
volumes:
  certificates:
  visits:
