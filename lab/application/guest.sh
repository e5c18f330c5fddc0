#!/bin/bash
# A host that boots its own kernel under QEMU, on the bridge of hosts.sh. Its processor is emulated, so it needs no KVM. Call a function
# inside a world, as `guest.sh FUNCTION ARGUMENT…`.
set -euo pipefail
. "$(dirname "$0")/hosts.sh"

# The guest runs any command that arrives at this port. Only the world can reach it.
port=2323
# Hardening and self-tests are slow under emulation. With random addresses, QEMU also finds less of the code that it has translated.
faster='mitigations=off norandmaps init_on_alloc=0 cryptomgr.notests audit=0 nowatchdog'

# boot HOST SYSTEM ADDRESS ROUTER [PACKAGE]: returns when QEMU runs. PACKAGE is installed before, since emulation makes that slow.
boot() {
  local host=$world/$1 root=$world/$1/root
  make_disk "$1" "$2" "$4"
  echo "$3" >"$host/address"
  printf '[Match]\nName=eth0\n[Network]\nAddress=%s/24\nGateway=%s\n' "$3" "$4" >"$root/etc/systemd/network/eth0.network"
  install /dev/stdin "$root/usr/local/bin/run-command" <<'END'
#!/bin/bash
IFS= read -r command
(eval "$command") </dev/null 2>&1
printf '\nexit %s' $?
END
  cat >"$root/etc/systemd/system/commands.service" <<END
[Service]
ExecStart=busybox nc -ll -p $port -e /usr/local/bin/run-command
Environment=HOME=/root PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
[Install]
WantedBy=multi-user.target
END
  # It boots faster without the drivers and consoles that no check needs.
  local unit
  for unit in modprobe@{drm,configfs,efi_pstore,fuse} serial-getty@{ttyS0,ttyAMA0} getty-static getty@tty1; do
    ln -s /dev/null "$root/etc/systemd/system/$unit.service"
  done
  install -D -m 644 /dev/stdin "$root/etc/systemd/system/systemd-udev-trigger.service.d/few.conf" <<END
[Service]
ExecStart=
ExecStart=udevadm trigger --action=add --subsystem-match=net --subsystem-match=block
END
  if [ -n "${5:-}" ]; then
    cp "$5" "$root/root/skein.deb"
    # The agent would ask Podman every second, which takes much of the guest's time.
    chroot "$root" sh -ec 'dpkg --purge podman-compose podman; dpkg --install /root/skein.deb'
  fi
  for unit in /lib/systemd/system/systemd-networkd /etc/systemd/system/commands; do
    ln -sf "$unit.service" "$root/etc/systemd/system/multi-user.target.wants/"
  done
  local machine=(qemu-system-x86_64 -cpu Westmere) console=ttyS0
  if [ -e "$root/usr/lib/aarch64-linux-gnu" ]; then machine=(qemu-system-aarch64 -machine virt -cpu cortex-a72) console=ttyAMA0; fi
  mkfs.ext4 -q -O ^has_journal -d "$root" "$host/disk" 3G
  ip tuntap add "to-$1" mode tap
  ip link set "to-$1" master br0 up
  # With one processor the agent is too slow to stay up. AppArmor is left out because Docker would need its parser.
  "${machine[@]}" -accel tcg,thread=multi -smp 2 -m 2048 -nodefaults -display none -serial "file:$host/console" \
    -kernel "$2"/boot/vmlinuz-* -initrd "$2"/boot/initrd.img-* \
    -append "root=/dev/vda rw console=$console quiet net.ifnames=0 lsm=yama $faster" \
    -drive "file=$host/disk,format=raw,if=virtio,cache=unsafe" -device virtio-rng-pci \
    -netdev "tap,id=lan,ifname=to-$1,script=no,downscript=no" -device virtio-net-pci,netdev=lan,romfile= \
    </dev/null >"$host/qemu" 2>&1 &
}

# on HOST COMMAND…: its errors are part of its output.
on() {
  local reply
  exec 3<>"/dev/tcp/$(cat "$world/$1/address")/$port"
  echo "$(printf '%q ' "${@:2}")" >&3
  reply=$(cat <&3)
  printf '%s' "${reply%$'\n'exit *}"
  [[ $reply =~ exit\ ([0-9]+)$ ]] || { echo "$1 closed the connection" >&2 && return 255; }
  return "${BASH_REMATCH[1]}"
}

"$@"
