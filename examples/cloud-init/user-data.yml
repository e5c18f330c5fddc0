#cloud-config
# Installs Skein at the first boot of a machine, and joins a cluster. Replace both placeholders:
#
#   DOWNLOAD_URL  where the release is served
#   JOIN_TOKEN    from `skein host token create --uses 20 --ttl 12h` on a manager
#
# Programs on the machine can read its user data later, so give the token a short life and no more uses than you need.
write_files:
  - path: /run/skein-token
    permissions: '0600'
    content: JOIN_TOKEN

runcmd:
  - set -e
  - curl -fsSL --retry 5 -o /run/skein-install.sh DOWNLOAD_URL/install.sh
  - sh /run/skein-install.sh --token-file /run/skein-token
  - rm /run/skein-install.sh /run/skein-token
