// Users of a booted host who run rootless Podman.

import { busyboxArchive } from './host-setup';
import type { HostId, Hosts } from './hosts';

/**
 * A user namespace gets a /proc only if one is mounted that nothing covers, and a host's has the
 * boot's id on top.
 */
const wholeProcUnit = `[Unit]
Before=systemd-logind.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -c "mkdir /dev/.proc; mount -t proc proc /dev/.proc; mknod -m 666 /dev/tty c 5 0"
[Install]
WantedBy=multi-user.target`;

/** Podman cannot put its overlay file systems on the host's own one. */
const homeOf = (user: string): string => `/var/lib/containers/${user}`;

/** Returns a command that runs the script as in a session of the user. */
export function asUser(user: string, script: string): string {
  const folder = `/run/user/$(id -u ${user})`;
  const session = `HOME=${homeOf(user)} XDG_RUNTIME_DIR=${folder} DBUS_SESSION_BUS_ADDRESS=unix:path=${folder}/bus`;
  const quoted = script.replaceAll("'", `'\\''`);
  return `setpriv --reuid ${user} --regid ${user} --init-groups env -C ${homeOf(user)} ${session} sh -ec '${quoted}'`;
}

/** The user lingers, and has the image `busybox`. */
export async function addRootlessUser(hosts: Hosts, host: HostId, user: string): Promise<void> {
  await hosts.on(
    host,
    `echo '${wholeProcUnit}' >/etc/systemd/system/whole-proc.service; systemctl enable -q --now whole-proc
     useradd -md ${homeOf(user)} ${user}; install -D /dev/null /var/lib/systemd/linger/${user}; systemctl start user@$(id -u ${user})
     ${busyboxArchive} | ${asUser(user, 'podman import -q - busybox')}`,
  );
}
