#!/bin/bash
# ssh-tunnel.sh SYSTEM HOST SCRIPT: runs the script on a laptop in the internet, while the host has an SSH server that accepts the laptop's
# key. SYSTEM is the folder of `systems.sh ssh`. Runs inside a world of hosts.sh.
set -euo pipefail
source "$(dirname "$0")/hosts.sh"
make_disk laptop "$1"
root=$world/laptop/root
trap 'umount "$root"; rm -r "$world/laptop"' EXIT
exec 3<"/proc/$(cat "$world/$2/pid")/ns/net"
# The server and the tunnel end with these namespaces.
unshare --mount --pid --fork --kill-child sh -ec '
  mount --rbind /dev "$1/dev"
  mount -t proc proc "$1/proc"
  chroot "$1" sh -ec "
    mkdir -p /run/sshd /root/.ssh
    ssh-keygen -q -t ed25519 -N \"\" -f /root/.ssh/id_ed25519
    cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
    echo \"* \$(cat /etc/ssh/ssh_host_ed25519_key.pub)\" >/root/.ssh/known_hosts"
  nsenter --net="$1/proc/self/fd/3" chroot "$1" /usr/sbin/sshd
  chroot "$1" env -i PATH=/usr/bin HOME=/root sh -ec "$2"' sh "$root" "$3"
