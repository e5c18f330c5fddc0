# No service has `depends_on`, since Compose sees only its own host. A container that starts too early is restarted.
services:
  nginx:
    image: shop
    command: nginx -c /shop/nginx.conf -g 'daemon off;'
    volumes: ['./:/shop:ro,z']
    labels: { skein.publish: '80', skein.spread: 'true' }
    restart: unless-stopped
    networks: [front]
  web:
    image: shop
    command: python3 /shop/web.py
    init: true
    labels: { skein.spread: 'true' }
    volumes: ['./:/shop:ro,z']
    restart: unless-stopped
    healthcheck:
      test: [CMD, curl, -fs, --noproxy, '*', 'localhost:8000/health']
      interval: 2s
    networks: [front, back]
  redis:
    image: shop
    command: redis-server --protected-mode no --save ''
    restart: unless-stopped
    networks:
      back:
        aliases: [cache]
networks:
  front: { driver: skein, ipam: { driver: skein } }
  back: { driver: skein, ipam: { driver: skein } }
