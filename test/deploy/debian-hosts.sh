#!/bin/bash
# The Debian package on three booted hosts, one of them with Debian 11: test/deploy/debian-hosts.sh PACKAGE [managers|etcd]
#
# Makes a cluster as docs/guides/without-init.md says, connects containers, upgrades every host and moves to the other store while they talk
# (docs/guides/etcd.md), runs the demo, and purges one host. The last argument is the first store.
# debian-hosts.trial.test.ts runs it.
# It needs root, debootstrap, openssl and an etcd that runs on Debian 12.
# The hosts run systemd in namespaces of their own, with a bridge between them and their changes in memory: all of that ends with this script.
set -euo pipefail
package=$(realpath "$1")
store=${2:-managers}
lab=$(dirname "$0")/../../lab/application
. "$lab/hosts.sh"

if [ -z "${SKEIN_HOSTS_WORLD:-}" ]; then
  bullseye=$("$lab/systems.sh" host bullseye)
  bookworm=$("$lab/systems.sh" host bookworm)
  world=$(mktemp -d)
  groups=$(findmnt -n -o TARGET -t cgroup2 | head -n 1)/skein-debian-hosts
  export bullseye bookworm world groups SKEIN_HOSTS_WORLD=1
  in_world "$0" "$package" "$store"
  exit
fi

# start HOST RELEASE ADDRESS
start() {
  boot "$1" "${!2}" "$3"
  cp "$package" "$world/$1/root/root/skein.deb"
}
skein() {
  on h1 env "$(cat "$world/h1/root/root/authority/client.env")" \
    SKEIN_STORE_CA=/root/store.pem SKEIN_STORE_CERT=/root/store.pem SKEIN_STORE_KEY=/root/store.key skein "$@"
}
on_all() { for host in h1 h2 h3; do on $host "$@"; done; }
apt() { on "$1" apt-get -qq "${@:2}" >"$world/apt" 2>&1 || fail "apt-get ${*:2} on $1: $(cat "$world/apt")"; }
step() { echo "== $*"; }
fail() {
  on h1 journalctl --no-pager -n 40 -u 'skein*' >&2 || true
  echo "FAILED: $*" >&2
  exit 1
}
# Waits a minute for COMMAND.
soon() {
  local end=$((SECONDS + 60))
  while ((SECONDS < end)); do if "$@"; then return; fi; sleep 1; done
  fail "still not so after a minute: $*"
}
are_up() { [ "$(skein host list 2>/dev/null | grep -c ' up ')" = 3 ]; }
is_whole() { skein cluster status 2>/dev/null | grep -q '3 of 3 voters alive'; }

etcd=etcds://10.77.0.9:2371,10.77.0.9:2372,10.77.0.9:2373
# Three members on a fourth host, which demand a client certificate. One certificate serves as CA, server and client.
start_etcd() {
  start e bookworm 10.77.0.9
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=store -addext subjectAltName=IP:10.77.0.9 \
    -keyout "$world/store.key" -out "$world/store.pem" 2>/dev/null
  cp "$(command -v etcd)" "$world"/store.* "$world/e/root/root/"
  cp "$world"/store.* "$world/h1/root/root/"
  local peer=http://127.0.0.1:238
  for n in 1 2 3; do
    on e systemd-run --quiet --unit "etcd-$n" /root/etcd --name "e$n" --data-dir "/root/e$n" \
      --listen-peer-urls "$peer$n" --initial-advertise-peer-urls "$peer$n" --initial-cluster "e1=${peer}1,e2=${peer}2,e3=${peer}3" \
      --listen-client-urls "https://10.77.0.9:237$n" --advertise-client-urls "https://10.77.0.9:237$n" \
      --cert-file /root/store.pem --key-file /root/store.key --trusted-ca-file /root/store.pem --client-cert-auth
  done
}
configure_etcd() {
  for host in h1 h2 h3; do
    install -m 0600 "$world/store.key" "$world/$host/root/etc/skein/"
    install -m 0644 "$world/store.pem" "$world/$host/root/etc/skein/"
    printf '%s\n' "SKEIN_STORE=$etcd" SKEIN_STORE_{CA,CERT}=/etc/skein/store.pem SKEIN_STORE_KEY=store.key \
      >"$world/$host/root/etc/skein/store.env"
  done
}
copy_keys() {
  on h1 sh -c 'cd /root && skein authority create authority --manager h1=10.77.0.1 --manager h2=10.77.0.2 --manager h3=10.77.0.3'
  for host in h1 h2 h3; do cp "$world"/h1/root/root/authority/$host/* "$world/$host/root/etc/skein/"; done
}
# works_on STORE NAME: the cluster uses this store, and attaches a new container that reaches the first one.
works_on() {
  soon is_whole
  soon are_up
  local used=managers
  if skein cluster status --json | grep '"store": *"etcd"' >/dev/null; then used=etcd; fi
  [ $used = "$1" ] || fail "the store is $used, not $1"
  [ "$1" = managers ] || ! on h1 systemctl -q is-active skein@consensus || fail "a manager runs beside etcd"
  on h2 ip netns add "$2"
  skein attach web --host h2 --netns "/run/netns/$2" --name "$2" | grep addresses
  soon on h2 ip netns exec "$2" ping -q -c 1 10.0.0.2 >/dev/null
}

step "boot and install"
start h1 bookworm 10.77.0.1
start h2 bullseye 10.77.0.2
start h3 bookworm 10.77.0.3
for host in h1 h2 h3; do
  apt $host install /root/skein.deb
  on $host pgrep -f /usr/lib/skein && fail "something started before it was configured on $host"
done

step "create the cluster on $store"
start_etcd
copy_keys
[ "$store" = managers ] || configure_etcd
on_all systemctl start skein.target
soon are_up

step "connect containers"
skein network create web >/dev/null
for pair in h1:a h2:b h3:c; do
  on "${pair%:*}" ip netns add "${pair#*:}"
  skein attach web --host "${pair%:*}" --netns "/run/netns/${pair#*:}" --name "${pair#*:}" | grep addresses
done
on h1 ip netns exec a ping -q -c 3 10.0.0.3
on h2 ip netns exec b ping -q -c 3 10.0.0.4

step "upgrade each host while they talk"
on h1 ip netns exec a ping -q -i 0.1 10.0.0.3 >"$world/ping" &
copy_keys >/dev/null
for host in h1 h2 h3; do
  apt $host install --reinstall /root/skein.deb
  soon is_whole
done
works_on "$store" upgraded

step "move to the other store while they talk"
if [ "$store" = managers ]; then
  skein store copy --from managers --to "$etcd" --yes
  configure_etcd
  on_all systemctl restart skein.target
  works_on etcd moved
else
  on_all systemctl stop skein@ipam skein@registry skein@gateway
  skein store copy --from "$etcd" --to managers --yes
  for host in h1 h2 h3; do
    cp "$world"/h1/root/*.skein-backup "$world/$host/root/root/backup"
    on $host skein cluster restore /root/backup --data-dir /var/lib/skein-consensus --replica-id $host --members h1,h2,h3 --epoch 9 --yes
  done
  on_all rm /etc/skein/store.env
  on_all systemctl restart skein.target
  works_on managers moved
fi
on h1 pkill -INT ping
wait %% || true
grep ' 0% packet loss' "$world/ping" || fail "packets were lost: $(cat "$world/ping")"

step "run the demo on a host without a cluster"
for host in h1 h2; do on $host systemctl stop skein.target; done
on e systemctl stop 'etcd-*'
apt e install /root/skein.deb
time on e skein demo --once >"$world/demo" 2>&1 || fail "the demo: $(cat "$world/demo")"
tail -n 5 "$world/demo"

step "purge"
on h3 ip netns delete c
apt h3 purge skein
left=$(on h3 find / -xdev -name '*skein*' ! -path /root/skein.deb)
[ -z "$left" ] || fail "left behind: $left"
on h3 pgrep -f /usr/lib/skein && fail "a process is left"
echo "all passed"
