# The same on each host that runs a proxy.
services:
  caddy:
    image: caddy:2.11
    environment:
      SITE: ${SITE:?set SITE to the name of your site}
      ACME_DIRECTORY: ${ACME_DIRECTORY:-https://acme-v02.api.letsencrypt.org/directory}
      # The second folder is for the root certificates of a private authority.
      SSL_CERT_DIR: /etc/ssl/certs:/etc/caddy/roots
    volumes:
      - ./caddy:/etc/caddy:ro,z
      # The certificates of this proxy. Without them, each start would ask for new ones.
      - data:/data
    labels:
      skein.spread: 'true'
      # Port 80 leads to each proxy that runs. Port 443 leads only to those with a valid certificate.
      skein.service.check: tcp:80
      skein.alias.https.check: http:8081/has-certificate
    networks:
      web: { aliases: [https] }
    restart: unless-stopped
volumes:
  data:
networks:
  web: { external: true }
