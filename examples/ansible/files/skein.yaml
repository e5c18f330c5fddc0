# The cluster's configuration, which the playbook applies. `skein export` prints such a file.
networks:
  web:
    outbound: true
    labels: { team: shop }
