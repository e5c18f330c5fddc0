#cloud-config
# Installs Skein at the first boot of a machine, and joins a cluster. Replace both placeholders:
#
#   DOWNLOAD_URL  where the release is served
#   JOIN_TOKEN    from `skein host token create` on a manager
#
# Give each machine a token of its own, for one use. Its containers may be able to read the user data later.
write_files:
  - path: /run/skein-token
    permissions: '0600'
    content: JOIN_TOKEN

runcmd:
  - set -e
  - curl -fsSL --retry 5 -o /run/skein-install.sh DOWNLOAD_URL/install.sh
  - sh /run/skein-install.sh --token-file /run/skein-token
  - rm /run/skein-install.sh /run/skein-token
