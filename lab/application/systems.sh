#!/bin/bash
# Root file systems from Debian's packages: `systems.sh KIND SUITE` prints the folder of one, and makes it first if need be.
# That takes some minutes, so all clones on a machine share a cache. Delete the cache to get newer packages.
set -euo pipefail
kind=$1 suite=$2 more_suites=
cache=${XDG_CACHE_HOME:-~/.cache}/skein/systems
# A command with this prefix is killed when its parent ends.
tied=(setpriv --pdeathsig KILL)

case $kind in
host)
  packages='systemd systemd-sysv dbus procps iproute2 nftables iptables iputils-ping libatomic1 busybox-static docker.io docker-compose'
  case $suite in
  bullseye) ;;
  bookworm) packages+=' wireguard-go' ;;
  *) packages+=' wireguard-go docker-cli podman netavark aardvark-dns catatonit podman-compose' ;;
  esac
  ;;
# A host with the distribution's own kernel, for QEMU.
guest) base_kind=host packages='udev kmod initramfs-tools linux-image-amd64 wireguard-tools' ;;
# The same for arm64, without an engine.
arm64) packages='systemd systemd-sysv dbus procps iproute2 nftables iputils-ping busybox-static libatomic1 udev kmod initramfs-tools linux-image-cloud-arm64' ;;
# A host for the examples of cloud-init and Ansible.
cloud) base_kind=host packages='cloud-init ansible-core openssh-server openssh-client sudo curl' ;;
# A host or a laptop with the programs that docs/getting-started uses.
reader) base_kind=host packages='git curl sudo openssh-server openssh-client wireguard-tools openresolv redis-tools tcsh' ;;
# A host for the example of the edge.
edge) base_kind=host packages='keepalived curl' ;;
# A host with the firewalls that people install.
firewalls) base_kind=host packages='ufw firewalld' ;;
# A host whose links NetworkManager configures.
desktop) base_kind=host packages='network-manager' ;;
# A host whose users run rootless Podman.
rootless) base_kind=host packages='uidmap passt dbus-user-session libpam-systemd crun' ;;
# The same with Podman 6, which only Debian's experimental suite has.
podman-6) base_kind=rootless more_suites='sid experimental' packages='-t experimental podman netavark aardvark-dns' ;;
# A host with the clients and servers of `bench installed`.
bench) base_kind=rootless packages='dnsperf dnsmasq-base iperf3 nginx-light wrk' ;;
# As in examples/shop/Dockerfile, which needs a registry.
image) packages='nginx-light redis-server python3 python3-redis curl iputils-ping' ;;
# The packages of examples/postgres/Dockerfile, the other clustered systems, and their clients.
clusters)
  packages='etcd-server patroni python3-etcd postgresql curl redis-server redis-sentinel rabbitmq-server mariadb-server galera-4'
  packages+=' prometheus-alertmanager python3-psycopg2 python3-redis python3-pika python3-pymysql'
  ;;
# A newcomer's machine, to which fresh-machine.sh adds Node.
minimal) packages='git ca-certificates' ;;
# The same with ssh, for `skein install`, and with curl for visits.
installer) base_kind=minimal packages='openssh-client curl' ;;
# A laptop that enters a network as a device.
roaming) base_kind=host packages='wireguard-tools systemd-resolved curl redis-server' ;;
# A laptop with clients of databases. It also has the servers of PostgreSQL and SSH, for the other end.
laptop) packages='openssh-client openssh-server redis-tools postgresql libatomic1' ;;
esac
if [ -n "${base_kind:-}" ]; then base=$(exec "${tied[@]}" "$0" "$base_kind" "$suite"); fi
root=$cache/$kind-$suite-$(echo "${base:+${base##*/} }$packages" | sha256sum | cut -c -8)

make_system() {
  set -euo pipefail
  rm -rf "$root"
  if [ -n "${base:-}" ]; then
    cp -a "$base" "$root"
  elif [ "$kind" = arm64 ]; then
    # Only this user namespace gets the emulator for programs of arm64.
    mount -t binfmt_misc binfmt_misc /proc/sys/fs/binfmt_misc
    cat /usr/lib/binfmt.d/qemu-aarch64.conf >/proc/sys/fs/binfmt_misc/register
    container=lxc debootstrap --variant=minbase --arch=arm64 "$suite" "$root"
    mount --rbind /dev "$root/dev"
  else
    debootstrap --variant=minbase "$suite" "$root"
  fi
  if [[ $packages = *initramfs-tools* ]]; then
    # An initrd with all drivers is slow to start on an emulated processor.
    mkdir -p "$root/etc/initramfs-tools/conf.d" "$root/usr/share/initramfs-tools/modules.d"
    printf '%s\n' MODULES=list COMPRESS=gzip RESUME=none >"$root/etc/initramfs-tools/conf.d/guest"
    printf '%s\n' virtio_pci virtio_blk virtio_net crc32c_generic ext4 >"$root/usr/share/initramfs-tools/modules.d/guest"
  fi
  for other in $more_suites; do sed -n "1s/ $suite / $other /p" "$root/etc/apt/sources.list" >"$root/etc/apt/sources.list.d/$other.list"; done
  # No service may start here.
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root/usr/sbin/policy-rc.d"
  mount -t proc proc "$root/proc"
  cp /etc/resolv.conf /etc/hosts "$root/etc/"
  # apt downloads with this machine's settings, such as those for a proxy or a mirror.
  { apt-config dump Acquire || true; } | sed /IndexTargets/d >"$root/etc/apt/apt.conf.d/machine"
  chroot "$root" env DEBIAN_FRONTEND=noninteractive LC_ALL=C sh -ec "
    apt-get -q -o Acquire::Retries=3 -o Acquire::Languages=none update
    apt-get -qy -o Acquire::Retries=3 -o Dpkg::Options::=--force-unsafe-io install --no-install-recommends $packages
    apt-get clean
    rm -r /usr/sbin/policy-rc.d /etc/apt/apt.conf.d/machine /var/lib/apt/lists/*"
  touch "$root.done"
}

# In namespaces, so that no mount or process stays if this is interrupted.
isolated=("${tied[@]}" unshare --mount --pid --fork --kill-child)

# From Linux 6.7 on, a user namespace has its own binfmt_misc. This one has the same users as the machine.
with_own_binfmt() {
  local when_mapped='until grep -q . /proc/self/uid_map; do sleep 0.05; done; exec "$@"'
  # The command gains capabilities at that `exec`, so the kernel forgets its tie to `unshare`.
  "${isolated[@]}" --user --mount-proc bash -c "$when_mapped" sh "${tied[@]}" "$@" &
  while [ "/proc/$!/ns/user" -ef /proc/self/ns/user ]; do sleep 0.05; done
  for map in gid_map uid_map; do echo '0 0 65536' >"/proc/$!/$map"; done
  wait $!
}

if [ ! -e "$root.done" ]; then
  mkdir -p "$cache"
  exec 9>"$root.lock"
  flock 9
  export -f make_system
  export root base packages kind suite more_suites
  if [ "$kind" = arm64 ]; then run=(with_own_binfmt); else run=("${isolated[@]}"); fi
  [ -e "$root.done" ] || "${run[@]}" bash -c make_system >"$root.log" 2>&1 ||
    { tail -n 20 "$root.log" >&2 && exit 1; }
fi
echo "$root"
