// A cluster of servers, and of homes behind the routers that people have. Each host has one
// namespace in the network `web`, and runs no Docker, so that many fit on one machine.

import { joinCommandIn } from './host-setup';
import { addressOf, type HostId, type Hosts } from './hosts';

/** `carrier`: all such homes are behind one public address. `https`: only port 443 leads out. */
export const routerKinds = [
  'kept-ports',
  'random-ports',
  'carrier',
  'ipv6',
  'no-udp',
  'https',
] as const;
export type RouterKind = (typeof routerKinds)[number];

const limits: Partial<Record<RouterKind, string>> = {
  'no-udp': 'meta l4proto udp',
  https: 'iifname lan meta l4proto . th dport != { tcp . 443 }',
};
/** No machine has this id. */
const carrier: HostId = 'h99';
const numberOf = (host: HostId): string => host.slice(1);
const ipv6Of = (server: HostId): string => `3ffe:ffff::${numberOf(server)}`;

export class Homes {
  readonly members: HostId[] = [];
  readonly #servers: HostId[] = [];
  #hasCarrier = false;

  constructor(
    readonly hosts: Hosts,
    private readonly debianPackage: string,
  ) {}

  /** The first one makes the cluster. The others become managers too. */
  async addServer(host: HostId): Promise<void> {
    const { hosts } = this;
    await this.#boot(host);
    await hosts.on(host, `ip address add ${ipv6Of(host)}/64 dev eth0 nodad`);
    const ways = `--other-address ${ipv6Of(host)} --use-443`;
    if (this.#servers.push(host) === 1) {
      await hosts.on(host, `skein init --address ${addressOf(host)} ${ways}`);
      await hosts.on(host, 'skein network create web --subnet 10.9.0.0/24');
    } else {
      await hosts.on(host, `${await this.#joinCommand()} ${ways}`);
      await hosts.on('h1', `skein host promote ${host}`);
    }
    await this.attach(host);
  }

  /** Boots a machine behind a router of its own. It has yet to join. */
  async addHome(host: HostId, kind: RouterKind, address = `192.168.1.${numberOf(host)}`) {
    const { hosts } = this;
    if (kind === 'carrier') {
      if (!this.#hasCarrier) await hosts.site('add_site', carrier, addressOf(carrier));
      this.#hasCarrier = true;
      await hosts.site('behind_carrier', host, carrier, `100.64.0.${numberOf(host)}`);
    } else await hosts.site('add_site', host, addressOf(host));
    if (kind === 'random-ports') await hosts.site('set_ports', host, 'random');
    if (limits[kind] !== undefined) await hosts.site('limit', host, limits[kind]);
    await this.addNeighbor(host, host, address);
    if (kind === 'ipv6') await this.#leaveIpv4(host);
  }

  /** Boots a machine behind the router of another. It has yet to join. */
  async addNeighbor(host: HostId, router: HostId, address: string): Promise<void> {
    this.hosts.putInSite(host, address, router);
    await this.#boot(host);
  }

  /** `prefix` comes before the command, such as a variable. Returns what it has printed. */
  async join(host: HostId, prefix = ''): Promise<string> {
    return this.hosts.on(host, `${prefix} ${await this.#joinCommand()} 2>&1`);
  }

  async attach(host: HostId): Promise<void> {
    const place = `--host ${host} --netns /run/netns/app --address ${this.addressIn(host)}`;
    await this.hosts.on(host, 'ip netns add app');
    await this.hosts.on(
      this.members[0] ?? host,
      `skein attach web ${place} --service on-${host} --wait 0`,
    );
    this.members.push(host);
  }

  addressIn(host: HostId): string {
    return `10.9.0.${100 + Number(numberOf(host))}`;
  }

  /** Returns the times at which each of the others has first answered. Throws after a minute. */
  async firstAnswers(from: HostId, others = this.members): Promise<Map<HostId, number>> {
    const wait = 'until ping -c 1 -W 0.3 $0 >/dev/null 2>&1; do sleep 0.1; done; date +%s%3N';
    const pings = others
      .filter((to) => to !== from)
      .map((to) => `echo ${to} $(first ${this.addressIn(to)} || echo silent) &`);
    const first = `first() { timeout 60 ip netns exec app sh -c '${wait}' $1; }`;
    const lines = await this.hosts.on(from, [first, ...pings, 'wait'].join('\n'));
    if (lines.includes('silent')) throw new Error(`${from} got no answer: ${lines}`);
    const answers = lines.split('\n').map((line) => line.split(' ') as [HostId, string]);
    return new Map(answers.map(([to, atMs]) => [to, Number(atMs)]));
  }

  /** Returns the path of each pair whose probes pass, as `h2 h3` → `relayed by h1 over TCP`. */
  async paths(): Promise<Map<string, string>> {
    const { pairs } = JSON.parse(
      await this.hosts.on(this.members[0]!, 'skein host matrix --json'),
    ) as {
      pairs: Record<'from' | 'to' | 'state' | 'path' | 'relay' | 'overTcp', string | undefined>[];
    };
    return new Map(
      pairs
        .filter(({ state }) => state === 'ok')
        .map(({ from, to, path = 'clear', relay, overTcp }) => [
          `${from} ${to}`,
          `${path}${relay ? ` by ${relay}` : ''}${overTcp ? ' over TCP' : ''}`,
        ]),
    );
  }

  async #joinCommand(): Promise<string> {
    return joinCommandIn(await this.hosts.on('h1', 'skein host token create'));
  }

  async #boot(host: HostId): Promise<void> {
    const { hosts } = this;
    const units = 'docker.service docker.socket containerd.service podman.socket';
    await hosts.prepareDisk(
      host,
      `chroot . systemctl -q mask ${units}; rm -f usr/bin/podman usr/bin/docker`,
    );
    await hosts.boot(host);
    await hosts.outside('cp "$2" "$world/$1/root/root/skein.deb"', host, this.debianPackage);
    await hosts.on(host, 'dpkg -i /root/skein.deb; rm /root/skein.deb');
  }

  async #leaveIpv4(host: HostId): Promise<void> {
    const prefix = `3ffe:ffff:${numberOf(host)}::`;
    await this.hosts.site('only_ipv6', host, numberOf(host));
    await this.hosts.on(
      host,
      `ip -4 address flush dev eth0; ip address add ${prefix}10/64 dev eth0 nodad
       ip route add default via ${prefix}1`,
    );
    for (const server of this.#servers)
      await this.hosts.on(server, `ip route add ${prefix}/64 via ${ipv6Of(host)}`);
  }
}
