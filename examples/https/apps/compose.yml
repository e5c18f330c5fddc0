# Two applications with Traefik's usual labels. Nothing here concerns Skein.
x-app: &app
  image: docker.io/library/python:3-slim
  command: python3 /apps/app.py
  init: true
  volumes: ['./:/apps:ro,z']
  expose: ['8000']
  restart: unless-stopped
  healthcheck:
    test: "bash -c ': </dev/tcp/127.0.0.1/8000'"
    interval: 2s
  networks: [web]
services:
  hello:
    <<: *app
    labels:
      traefik.enable: 'true'
      traefik.http.routers.hello.rule: Host(`hello.example.com`)
  blog:
    <<: *app
    labels:
      traefik.enable: 'true'
      traefik.http.routers.blog.rule: Host(`blog.example.com`)
networks:
  web: { external: true }
