#!/bin/bash
# Hosts that boot systemd in namespaces, with a bridge between them and their disks in memory. Source this file, or call a function as
# `hosts.sh FUNCTION ARGUMENT…`. All but `in_world` run inside a world, with $world (an empty folder) and $groups (a cgroup) exported.
# The hosts that are named in $unprivileged boot like unprivileged LXC guests with nesting.

# in_world COMMAND…: runs it in new network, mount and pid namespaces. All hosts end with it.
in_world() {
  mkdir -p "$world" "$world.disk" "$groups"
  local code=0
  unshare --net --mount --pid --fork --kill-child --mount-proc sh -ec '
    mount -t tmpfs tmpfs "$world"
    ip link set lo up
    # Unless they are set, the MAC and the MTU of a bridge follow its ports, which come and go.
    ip link add br0 address 02:00:00:00:00:fe mtu 9216 type bridge
    ip link set br0 mtu 1500 up
    exec "$@"' sh "$@" || code=$?
  # The kernel ends the processes of a group a moment later.
  for _ in $(seq 300); do
    find "$groups" -depth -type d -exec rmdir {} \; 2>/dev/null || true
    [ -e "$groups" ] || break
    sleep 0.1
  done
  rmdir "$world"
  rm -r "$world.disk"
  return $code
}

is_unprivileged() { [[ " ${unprivileged:-} " = *" $1 "* ]]; }

# The root of an unprivileged host is this user of the machine.
first_user=100000

# as_guest_root COMMAND…: replaces this shell. The command runs as root of a new user namespace.
as_guest_root() {
  local shell=$BASHPID
  (
    while [ "/proc/$shell/ns/user" -ef /proc/self/ns/user ]; do sleep 0.05; done
    for map in uid_map gid_map; do echo "0 $first_user 65536" >"/proc/$shell/$map"; done
  ) &
  exec unshare --user --keep-caps sh -c '
    until grep -q . /proc/self/gid_map; do sleep 0.05; done
    exec setpriv --reuid 0 --regid 0 --clear-groups --ambient-caps -all --inh-caps -all "$@"' sh "$@"
}

# shifted_system SYSTEM: prints the folder of a copy that belongs to the users of unprivileged hosts.
shifted_system() {
  (
    flock 9
    [ ! -e "$1-shifted.done" ] || exit 0
    rm -rf "$1-shifted"
    install -d -o $first_user -g $first_user "$1-shifted"
    cd "$1-shifted"
    tar -C "$1" --numeric-owner --exclude './dev/*' -c . | as_guest_root tar --numeric-owner -xp &&
      touch "$1-shifted.done"
  ) 9>"$1-shifted.lock" >&2 || return
  echo "$1-shifted"
}

# make_disk HOST SYSTEM [NAME_SERVER]: mounts a new machine's files at $world/HOST/root.
make_disk() {
  local host=$world/$1
  mkdir -p "$host"/{changes,work,root}
  mount -t overlay -o "lowerdir=$2,upperdir=$host/changes,workdir=$host/work" overlay "$host/root"
  echo "$1" >"$host/root/etc/hostname"
  tr -d - </proc/sys/kernel/random/uuid >"$host/root/etc/machine-id"
  echo "127.0.0.1 localhost $1" >"$host/root/etc/hosts"
  rm -f "$host/root/etc/resolv.conf"
  echo "nameserver ${3:-127.0.0.1}" >"$host/root/etc/resolv.conf"
}

# make_host HOST SYSTEM [NAME_SERVER]: makes the disk of a host that shares this machine's kernel.
make_host() {
  local host=$world/$1 system=$2 unit
  if is_unprivileged "$1"; then system=$(shifted_system "$2"); fi
  make_disk "$1" "$system" "${3:-}"
  mkdir -p "$groups/$1" "$world.disk/$1" "$host/root/disk" "$host"/{,root/var/lib/}{docker,containers} "$host/root/etc/containers/containers.conf.d"
  # These would change the kernel that all hosts share with this machine.
  for unit in sysctl binfmt modules-load; do ln -s /dev/null "$host/root/etc/systemd/system/systemd-$unit.service"; done
  # The cgroup of a host may lack the controller for that limit.
  printf '[containers]\npids_limit = 0\n' >"$host/root/etc/containers/containers.conf.d/lab.conf"
  is_unprivileged "$1" || return 0
  # Such a host can create no device.
  mknod -m 666 "$host/tun" c 10 200
  (cd "$host/changes" && find . -user 0 -print0) | (cd "$host/root" && xargs -0 chown -h $first_user:$first_user)
  chown $first_user:$first_user "$host"/{root,docker,containers} "$world.disk/$1"
}

# copy_host ORIGINAL COPY SYSTEM: copies the disk of a running host. The copy has its own network
# card.
copy_host() {
  local copy=$world/$2
  mkdir -p "$copy"/{work,root} "$groups/$2" "$world.disk/$2"
  # A file can vanish while it is copied.
  for _ in 1 2 3; do cp -au "$world/$1"/{changes,docker,containers} "$copy" && break; done
  mount -t overlay -o "lowerdir=$3,upperdir=$copy/changes,workdir=$copy/work" overlay "$copy/root"
}

# boot HOST SYSTEM ADDRESS [ROUTER [BRIDGE]]: SYSTEM is a folder of systems.sh. A host that has booted before keeps its disk.
# One with the script /own-init runs that in place of systemd.
boot() {
  local host=$world/$1
  [ -e "$host" ] || make_host "$1" "$2" "${4:-}"
  cat /proc/sys/kernel/random/uuid >"$host/boot_id"
  rm -f "$host/wired"
  local group start=exec
  group=$(mktemp -d "$groups/$1/boot-XXXX")
  # The systemd of a user must reach its own group.
  chmod 755 "$group"
  if is_unprivileged "$1"; then
    chown -R $first_user:$first_user "$group"
    start=as_guest_root
  fi
  (
    echo "$BASHPID" >"$group/cgroup.procs"
    # An unprivileged host may not enter the folders above this one, so all paths are relative.
    cd "$host"
    $start unshare --mount --uts --ipc --net --pid --cgroup --fork --kill-child sh -ec '
      mount() { command mount --no-canonicalize "$@"; }
      until [ -e wired ]; do sleep 0.05; done
      mount --bind root root
      cd -P root
      # The engines cannot put their overlay file systems on another one.
      mount --bind ../docker var/lib/docker
      mount --bind ../containers var/lib/containers
      # The only folder on a real disk.
      mount --bind "../../../$1" disk
      mount -t proc proc proc
      mount --bind ../boot_id proc/sys/kernel/random/boot_id
      mount -t sysfs sysfs sys
      mount -t cgroup2 cgroup2 sys/fs/cgroup
      mount -t tmpfs -o mode=755 tmpfs run
      mount -t tmpfs -o mode=755 tmpfs dev
      mkdir -p dev/net dev/pts dev/shm old
      if [ -e ../tun ]; then
        for device in null zero full random urandom tty; do touch dev/$device; mount --bind /dev/$device dev/$device; done
        touch dev/net/tun
        mount --bind ../tun dev/net/tun
        # Nesting: the kernel lets a container mount these only where they are fully visible.
        mkdir -p dev/.lxc/proc dev/.lxc/sys
        mount -t proc proc dev/.lxc/proc
        mount -t sysfs sysfs dev/.lxc/sys
      else
        for device in null:3 zero:5 full:7 random:8 urandom:9; do mknod -m 666 "dev/${device%:*}" c 1 "${device#*:}"; done
        mknod -m 666 dev/net/tun c 10 200
      fi
      mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
      ln -s pts/ptmx dev/ptmx
      pivot_root . old
      umount -l /old
      [ ! -e /own-init ] || exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin sh -e /own-init
      mount --make-rshared /
      exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin container=lxc /lib/systemd/systemd
    ' sh "${world##*/}.disk/$1"
  ) </dev/null >"$host/console" 2>&1 &
  until pgrep -P $! -x sh >"$host/pid"; do sleep 0.05; done
  local pid mac
  pid=$(cat "$host/pid")
  # A machine keeps its MAC address when it reboots. With another one, Skein would take it for a clone.
  [ -e "$host/card" ] || tr -d - </proc/sys/kernel/random/uuid >"$host/card"
  mac=02$(head -c 10 "$host/card" | sed 's/../:&/g')
  ip link add "to-$1" type veth peer name eth0 address "$mac" netns "$pid"
  # The switch takes jumbo frames, so only the host's own MTU limits it.
  ip link set "to-$1" mtu 9216 master "${5:-br0}" up
  nsenter -t "$pid" --net ip -batch - <<END
link set lo up
link set eth0 up
address add $3/24 dev eth0
${4:+route add default via $4}
END
  touch "$host/wired"
  until on "$1" test -S /run/systemd/private -o -e /run/booted 2>/dev/null; do sleep 0.2; done
}

# on HOST COMMAND…
on() {
  nsenter -t "$(cat "$world/$1/pid")" --all env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root DEBIAN_FRONTEND=noninteractive "${@:2}"
}

# beside ADDRESS COMMAND…: runs it in a network namespace of its own, on the hosts' bridge.
beside() {
  unshare --net sh -ec '
    ip link add eth0 type veth peer name "beside-$$" netns 1
    nsenter -t 1 --net ip link set "beside-$$" master br0 up
    ip address add "$1/24" dev eth0
    ip link set eth0 up
    shift
    exec "$@"' sh "$@"
}

# cut_power HOST…: no process of these hosts gets to clean up.
cut_power() {
  local host
  for host in "$@"; do ip link delete "to-$host"; done
  for host in "$@"; do kill -KILL "$(cat "$world/$host/pid")"; done
  for host in "$@"; do until_off "$host"; done
}

# shut_down HOST: systemd stops all units in their order.
shut_down() {
  # The command can be ended by the shutdown that it starts.
  on "$1" systemctl poweroff || true
  until_off "$1"
  # The kernel deletes the link only when nothing holds the host's namespace.
  ip link delete "to-$1" 2>/dev/null || true
}

until_off() {
  while grep -q 'populated 1' "$groups/$1/cgroup.events"; do sleep 0.1; done
}

if [ "${BASH_SOURCE[0]}" = "$0" ]; then
  set -euo pipefail
  "$@"
fi
