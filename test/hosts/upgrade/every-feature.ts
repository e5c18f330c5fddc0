// Three managers and a worker with every feature of the last release in use, and the clients that
// depend on each. A release with a new feature adds it here.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { addressOf, addRootlessUser, busyboxArchive } from '@skein/application';
import { internetAddress, joinCommandIn } from '@skein/application';
import type { HostId, Hosts } from '@skein/application';
import type { Problem } from '@skein/contracts';
import { Laptop } from '../../support/laptop';
import { soon } from '../booted-hosts';
import { internet, processOf, serveIn, startPlace, type Client, type Place } from './probes';
import { Projects } from './projects';
import { rootlessUser, RuntimeSites, type Runtime } from './runtimes';

export const managers = ['h1', 'h2', 'h3'] as const;
export const allHosts = [...managers, 'h4'] as const;

/** Two sites in the internet. A rule allows only the first. */
const sites = { 'api.test': '198.18.0.1', 'other.test': '198.18.0.2' };
/** A site that accepts only the addresses of the egress hosts. */
const bank = '198.18.0.3';
const egressHosts = ['h2', 'h3'] as const;
export const edgeHosts = ['h2', 'h4'] as const;
export const edgePort = 8481;
export const mutedCode = 'label_ignored';
const ipv6Of = (host: HostId): string => `2001:db8::${host.slice(1)}`;
const ipv6Router = '2001:db8::fe';
const floatingAddress = '10.83.0.100';
const behindRouter = '192.168.7.1';

/** All networks also get the defaults of `skein init`: outbound traffic, fast path and spares. */
const configuration = `
  skein network create shop --ipv4 --ipv6 --policy deny --flows --discovery --host-access
  skein policy allow shop --from label:role=client --to any --port 80,80/udp
  skein policy allow shop --from label:role=client --to domain=api.test --port 80,80/udp
  skein policy allow shop --from user=${rootlessUser},label:role=client --to any --port 80,80/udp
  skein policy allow shop --from user=${rootlessUser} --to domain=api.test --port 80,80/udp
  skein policy allow shop --from outside --to web --port 80,80/udp
  skein policy allow shop --from outside --to mapped --port 80,80/udp
  skein policy allow shop --from device=laptop --to web --port 80,80/udp
  skein policy allow shop --from host --to web --port 80-81,80-81/udp
  skein policy allow shop --from via=forward --to web --port 80
  skein record add shop '*.shop.example' web
  skein record add shop payments api.test
  skein network create secret --ipv4 --ipv6 --encrypted --services vip --multicast
  skein network route add secret ${bank} --via-hosts h3 --from reader
  skein network create routed --subnet 10.83.0.0/24 --policy audit --mtu 1400 --allows-address-labels
  skein network create fenced --on-host-loss fence --internal
  # Frames of this network pass no br_netfilter.
  skein network create plain --services dns --no-fast-path --no-confined
  # Without outbound traffic, the clients of a published port are masqueraded.
  skein network create closed --services vip --no-outbound
  skein network create billing
  skein network route add billing 0.0.0.0/0 --via-hosts ${egressHosts.join()}
  skein host update h4 --label zone=a
  skein token create ci --role operator`;

const webOptions = `--network shop --network-alias web --label skein.service.check=tcp:80
  --label skein.publish=8000:80,8000:80/udp`;

export class EveryFeature {
  readonly clients: Client[] = [];
  readonly sites: RuntimeSites;
  readonly projects: Projects;

  constructor(private readonly hosts: Hosts) {
    this.sites = new RuntimeSites(hosts, 'h4');
    this.projects = new Projects(hosts, 'h1', 'h4');
  }

  /** The hosts must have the package, and be in no cluster. */
  async setUp(): Promise<void> {
    await this.#startInternet();
    await this.#formCluster();
    await this.hosts.on('h1', configuration);
    await this.hosts.on('h4', `skein rootless allow ${rootlessUser} --network shop`);
    await this.#startServers();
    await this.#startClients();
    await this.#muteProblem();
    await this.sites.start();
    for (const { code, subject } of await this.projects.start())
      await this.hosts.on('h1', `skein problem mute ${code} '${subject}'`);
  }

  /** The cluster's problems, with the muted ones. */
  async problems(): Promise<Problem[]> {
    return JSON.parse(await this.hosts.on('h1', 'skein problem list --json')).problems;
  }

  async #muteProblem(): Promise<void> {
    await startPlace(this.hosts, 'h3', 'mistyped', '--network plain --label skein.pubish=80');
    const subject = await soon(async () => {
      return (await this.problems()).find(({ code }) => code === mutedCode)?.subject ?? false;
    });
    await this.hosts.on('h1', `skein problem mute ${mutedCode} '${subject}'`);
  }

  async #startInternet(): Promise<void> {
    const { hosts } = this;
    // The laptop's namespace and sockets must not get into this machine's /run.
    await hosts.outside(`mount -t tmpfs tmpfs /run; ip address add ${ipv6Router}/64 dev br0 nodad`);
    const addresses = [...Object.values(sites), bank];
    for (const address of addresses) await hosts.outside(`ip address add ${address} dev br0`);
    await hosts.outside(
      `nft 'table ip bank { chain input { type filter hook input priority 0;
         ip daddr ${bank} ip saddr != { ${egressHosts.map(addressOf).join()} } reject; }; }'`,
    );
    hosts.serveNames(internetAddress, ...Object.entries(sites).map((site) => site.join('=')));
    await serveIn(hosts, internet, addresses);
  }

  async #formCluster(): Promise<void> {
    const { hosts } = this;
    for (const host of allHosts)
      await hosts.on(
        host,
        `ip address add ${ipv6Of(host)}/64 dev eth0 nodad; ip route add default via ${ipv6Router}`,
      );
    await hosts.on('h4', `${busyboxArchive} | podman import -q - busybox`);
    await addRootlessUser(hosts, 'h4', rootlessUser);
    await hosts.on('h1', `skein init --address ${addressOf('h1')}`);
    for (const host of allHosts.slice(1)) {
      const token = await hosts.on(
        'h1',
        `skein host token create ${host === 'h4' ? '' : '--manager'}`,
      );
      await hosts.on(host, `${joinCommandIn(token)} --address ${addressOf(host)}`);
    }
    for (const host of edgeHosts)
      await hosts.on(
        host,
        `echo SKEIN_EDGE_CHECK_PORT=${edgePort} >>/etc/skein/agent.env
         systemctl restart skein-agent`,
      );
  }

  async #startServers(): Promise<void> {
    const { hosts } = this;
    const serve = async (
      host: HostId,
      name: string,
      options: string,
      runtime?: Runtime,
    ): Promise<Place> => {
      const place = await startPlace(hosts, host, name, options, runtime);
      await serveIn(hosts, place);
      return place;
    };
    await serve('h2', 'web-h2', webOptions);
    await serve('h4', 'web-h4', webOptions);
    await serve('h4', 'pod', '--network shop', 'podman');
    await serve('h4', 'notes', '--network shop', 'rootless');
    await serve('h3', 'mapped', '--network shop -p 8080:80 -p 8080:80/udp');
    await serve('h2', 'vault', '--network secret --label skein.publish=8001:80,8001:80/udp');
    await serve('h3', 'plain', '--network plain --label skein.publish=8002:80,8002:80/udp');
    await serve('h3', 'closed', '--network closed --label skein.publish=8003:80,8003:80/udp');
    // Compose creates its networks in this way, on each host of the project.
    for (const host of ['h1', 'h3'] as const)
      await hosts.on(
        host,
        'docker network create -d skein --ipam-driver skein -o mtu=1300 project',
      );
    await serve('h3', 'my_db', '--network project');
    await serve('h4', 'leased', '--network fenced');
    const router = await serve('h2', 'router', '--network routed');
    const holder = await serve('h3', 'holder', '--network routed');
    await hosts.on(
      'h1',
      `skein network route add routed ${behindRouter.replace(/\d+$/, '0/24')} --via router
       skein endpoint update routed holder --allow-address ${floatingAddress}`,
    );
    await hosts.outside(
      `nsenter --net=${router.netns} ip address add ${behindRouter} dev lo
       nsenter --net=${holder.netns} ip address add ${floatingAddress}/24 dev eth0`,
    );
  }

  async #startClients(): Promise<void> {
    const { hosts } = this;
    const add = (place: Place, targets: string[]): unknown => this.clients.push({ place, targets });
    const client = '--network shop --label role=client';
    const inShop = ['web:80', '[web]:80', 'pod:80', 'mapped:80', 'cart.shop.example:80'];
    const inInternet = ['api.test:80', 'payments:80'];
    const forbidden = ['!web:81', '!other.test:80'];
    const all = [...inShop, `notes.user-${rootlessUser}:80`, ...inInternet, ...forbidden];
    add(await startPlace(hosts, 'h1', 'client', client), all);
    add(await startPlace(hosts, 'h3', 'client-with-port', `${client} -p 8081:80`), all);
    add(await startPlace(hosts, 'h4', 'pod-client', client, 'podman'), all);
    add(await startPlace(hosts, 'h4', 'user-client', client, 'rootless'), [...all, 'notes:80']);
    add(await startPlace(hosts, 'h4', 'reader', '--network secret'), [
      'vault:80',
      '[vault]:80',
      'other.test:80',
      `${bank}:80`,
    ]);
    for (const host of ['h1', 'h4'] as const)
      add(await startPlace(hosts, host, `payer-${host}`, '--network billing'), [`${bank}:80`]);
    add(await startPlace(hosts, 'h1', 'job', '--network project'), ['my_db:80']);
    add(await startPlace(hosts, 'h1', 'tenant', '--network fenced'), ['leased:80']);
    add(await startPlace(hosts, 'h4', 'roamer', '--network routed'), [
      `${behindRouter}:80`,
      `${floatingAddress}:80`,
    ]);
    add(await this.#addLaptop(), ['web:80', '[web]:80', 'cart.shop.example:80', '!mapped:80']);
    for (const host of ['h1', 'h2'] as const)
      add(await this.#hostPlace(host), ['web.shop:80', 'web.shop:81']);
    // Each port is entered on a host with its backend, and on two others.
    const published = (['h2', 'h3', 'h4'] as const).flatMap((host) => [
      ...[8000, 8001, 8002, 8003].map((port) => `${addressOf(host)}:${port}`),
      `[${ipv6Of(host)}]:8000`,
    ]);
    add(internet, [...published, `${addressOf('h3')}:8080`]);
  }

  /** Programs of a host ask the network's gateway for names. */
  async #hostPlace(host: HostId): Promise<Place> {
    const { subnets } = JSON.parse(await this.hosts.on(host, 'skein network show shop --json'));
    return {
      name: host,
      netns: `${await processOf(this.hosts, host)}/ns/net`,
      nameServer: subnets[0].gateway,
    };
  }

  async #addLaptop(): Promise<Place> {
    const { hosts } = this;
    const file = await hosts.on('h1', 'skein device add shop laptop --host h1');
    const world = {
      dataDir: mkdtempSync(join(tmpdir(), 'skein-laptop-')),
      sh: (script: string) => hosts.outside(script),
      output: (argv: readonly string[], netns = '') =>
        hosts.outside('ip netns exec "$@"', netns, ...argv),
    };
    try {
      const { netns, nameServer } = await Laptop.enter(world, `${file}\n`, 'br0');
      await soon(() => world.output(['ping', '-c1', '-W2', nameServer], netns));
      return { name: 'laptop', netns: `/run/netns/${netns}`, nameServer };
    } finally {
      rmSync(world.dataDir, { recursive: true });
    }
  }
}
