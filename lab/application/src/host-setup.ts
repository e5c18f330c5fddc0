// Commands on a host that are the same with and without the application.

import { demand, demandEqual } from './checks';
import type { HostId, Hosts } from './hosts';

/** Prints the archive of an image that has only the host's busybox. */
export const busyboxArchive = `(
  mkdir -p /tmp/image/bin; cd /tmp/image; cp /usr/bin/busybox bin
  chroot . /bin/busybox --install -s /bin; tar -c .; rm -r /tmp/image
)`;

const bootUnit = `
[Unit]
Wants=network.target
Before=network.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -e /etc/at-boot
[Install]
WantedBy=multi-user.target`;

/** Returns a script for `prepareDisk`, after which the host runs `script` early in each boot. */
export function runAtBoot(script: string): string {
  return `cat >etc/at-boot <<'END'\n${script}\nEND
    echo '${bootUnit}' >etc/systemd/system/at-boot.service; chroot . systemctl -q enable at-boot`;
}

/** Boots a new machine with Docker, the image `busybox` and the package. */
export async function addSmallHost(
  hosts: Hosts,
  host: HostId,
  debianPackage: string,
): Promise<void> {
  await hosts.boot(host);
  await hosts.outside('cp "$2" "$world/$1/root/root/skein.deb"', host, debianPackage);
  await hosts.on(
    host,
    `systemctl start docker; ${busyboxArchive} | docker import - busybox
     apt-get -qq install --no-install-recommends /root/skein.deb`,
  );
}

/** The command that `skein init` or `skein host token create` tells to run on a new host. */
export function joinCommandIn(printed: string): string {
  const [command] = /skein join( --manager)? skein1-\S+( --manager)?/.exec(printed) ?? [];
  demand(command !== undefined, `no command to join in: ${printed}`);
  return command;
}

export function versionsOf(hosts: Hosts, host: HostId): Promise<string> {
  return hosts.on(
    host,
    `echo "Debian $(cat /etc/debian_version), Linux $(uname -r), Docker $(docker version -f '{{.Server.Version}}'), $(nft --version | cut -d ' ' -f 1,2)"`,
  );
}

/** The last warnings and errors of Skein and Docker. */
export async function warningsOf(hosts: Hosts, host: HostId): Promise<string[]> {
  const warnings = `grep -E '"level":"(warn|error|fatal)"|level=error|Failed' | grep -vE 'registry.heartbeat|route to IPv6 network|kernel parameter|default vlan|/archive|GOMAXPROCS'`;
  const script = `journalctl --no-pager -q -u 'skein*' -u docker --since -3min | ${warnings} | tail -n 10 | cut -c -400`;
  const { stdout } = await hosts.try(host, script);
  return stdout.split('\n').filter((line) => line !== '');
}

/** Docker waits 15 s for each call of a plugin that is missing, and logs that. */
export async function demandNoWaitForPlugin(
  hosts: Hosts,
  host: HostId,
  sinceMs: number,
): Promise<void> {
  const journal = `journalctl -q -u docker --since @${Math.floor(sinceMs / 1_000)}`;
  const waits = `${journal} | grep -E 'Unable to (locate|connect to) plugin' | head -n 1`;
  demandEqual("Docker's waits for the plugin", await hosts.on(host, waits), '');
}
