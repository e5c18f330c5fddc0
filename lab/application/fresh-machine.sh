#!/bin/bash
# A newcomer's machine: a minimal Debian with git, Node, npm and a clone of this clone's last commit.
#
#   fresh-machine.sh make FOLDER RIGHTS SYSTEM NODE    SYSTEM and NODE are folders
#   fresh-machine.sh run FOLDER RIGHTS COMMAND…        runs the command in the clone
#
# RIGHTS is `root`, `user` or `container`. The machine shares this one's network, for its downloads.
set -euo pipefail
verb=$1 folder=$2 rights=$3
shift 3
home=/home/newcomer
certificates=/etc/ssl/certs/ca-certificates.crt
docker_capabilities=-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap
docker_capabilities+=,+net_bind_service,+net_raw,+sys_chroot,+mknod,+audit_write,+setfcap

make_machine() {
  local system=$1 node=$2 npm
  npm=$(readlink -f "$(command -v npm)")
  cp -a "$system" "$folder"
  cp -a "$node/." "$folder/usr/local"
  cp -rL "${npm%/bin/*}" "$folder/usr/local/lib/npm"
  for name in npm npx; do ln -s "../lib/npm/bin/$name-cli.js" "$folder/usr/local/bin/$name"; done
  chroot "$folder" useradd --create-home newcomer
  git -c advice.detachedHead=false clone --quiet --no-hardlinks "${0%/*}/../.." "$folder$home/skein"
  # Downloads use this machine's name servers, certificates and mirrors.
  for file in /etc/resolv.conf /etc/hosts $certificates; do cp "$file" "$folder$file"; done
  apt-config dump Acquire | sed /IndexTargets/d >"$folder/etc/apt/apt.conf.d/machine"
  printf '%s\n' "registry=$(npm config get registry)" "cafile=$certificates" >"$folder$home/.npmrc"
  if [ "$rights" = user ]; then chroot "$folder" chown -R newcomer: $home; fi
}

# Prints the memory of all processes once a second, in KiB. Shared pages count once.
sample_memory() {
  while sleep 1; do
    { cat /proc/[0-9]*/smaps_rollup 2>/dev/null || true; } |
      awk '$1 == "Pss:" { sum += $2 } END { print sum }'
  done
}

run_inside() {
  local path=/usr/local/bin:/usr/bin:/bin become=() proxies
  mount --bind "$folder" "$folder"
  cd "$folder"
  mount -t proc proc proc
  mount -t tmpfs -o mode=755 tmpfs run
  for place in dev sys; do mount --rbind "/$place" "$place"; done
  if [ "$rights" = container ]; then
    # The kernel refuses user namespaces after a chroot, as Docker's filter of system calls does.
    mount -o bind,ro proc/sys proc/sys
    become=(chroot . setpriv --inh-caps -all --bounding-set "$docker_capabilities")
  else
    pivot_root . mnt
    PATH=$path
    umount --lazy /mnt
  fi
  if [ "$rights" = user ]; then
    become=(setpriv --reuid newcomer --regid newcomer --init-groups)
  else
    path+=:/usr/sbin:/sbin
  fi
  mapfile -t proxies < <(env | grep -iE '^(https?|no)_proxy=')
  sample_memory >memory-kib &
  "${become[@]}" env -i --chdir $home/skein HOME=$home PATH=$path "${proxies[@]}" "$@"
}

case $verb in
make) make_machine "$@" ;;
run)
  # No mount or process outlives these namespaces.
  exec setpriv --pdeathsig KILL unshare --mount --pid --fork --kill-child --mount-proc \
    "$0" inside "$folder" "$rights" "$@"
  ;;
inside) run_inside "$@" ;;
esac
