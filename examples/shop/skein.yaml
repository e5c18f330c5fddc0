# Encrypts the shop's networks, and allows only the connections that it needs: skein apply -f skein.yaml
networks:
  shop-front:
    encrypted: true
    policy: deny
    rules:
      - { from: outside, to: nginx, ports: [80] }
      - { from: nginx, to: web, ports: [8000] }
  shop-back:
    encrypted: true
    policy: deny
    rules:
      - { from: web, to: redis, ports: [6379] }
