// Looks at the containers of h2 from the inside: their routes, and the addresses at which their
// connections start and arrive. A namespace beside the hosts stands for the internet.

import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { imageName, type DockerClient } from '@skein/docker-engines';
import { netnsOfContainer, type ControlClient } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { output } from '../runtimes';
import { hostAddresses } from '../swarm-stack';

export const internet = { ipv4: '192.0.2.200', ipv6: '2001:db8::200' } as const;
export const host = { ipv4: hostAddresses.h2, ipv6: '2001:db8::2' } as const;

/** The name of a container, or one of these two. */
export type Place = 'host' | 'internet' | (string & {});
export type Facts = Readonly<Record<string, string>>;

const echo = [process.execPath, join(import.meta.dirname, 'address-echo.mjs')];
const namespaces: Readonly<Record<string, string>> = {
  host: 'host-h2',
  internet: netnsOfContainer('internet'),
};

interface Attachment {
  readonly IPAddress: string;
  readonly GlobalIPv6Address: string;
}

export class Inside {
  #nextPort = 9_000;
  /** By container: the host's port for its port 80. The next one leads to its port 81. */
  readonly #ports = new Map<string, number>();
  readonly #pids = new Map<string, string>();

  constructor(
    private readonly control: Pick<ControlClient, 'call'>,
    readonly engine: DockerClient,
    private readonly folder: string,
  ) {}

  async openInternet(): Promise<void> {
    await this.control.call('addContainer', { name: 'internet' });
    const script = [
      'ip link add to-internet type veth peer name eth0 netns "$0"',
      'ip link set to-internet master underlay up',
      `ip -n "$0" addr add ${internet.ipv4}/24 dev eth0`,
      `ip -n "$0" addr add ${internet.ipv6}/64 dev eth0 nodad`,
      'ip -n "$0" link set eth0 up',
      `ip -n host-h2 addr add ${host.ipv6}/64 dev eth0 nodad`,
    ];
    await this.#inCluster('sh', '-ec', script.join('\n'), netnsOfContainer('internet'));
    await this.#serve('internet', [internet.ipv4]);
  }

  /** Starts a container with the server, and maps its ports 80 and 81 for TCP and UDP. */
  async start(name: string, network: string, ...options: string[]): Promise<void> {
    const port = (this.#nextPort += 2);
    this.#ports.set(name, port);
    const mapped = ['tcp', 'udp'].map((protocol) => `-p=${port}-${port + 1}:80-81/${protocol}`);
    await this.startWithoutPorts(name, network, ...mapped, ...options);
  }

  async startWithoutPorts(name: string, network: string, ...options: string[]): Promise<void> {
    const named = [`--name=${name}`, `--network=${network}`];
    await this.engine.run('run', '-d', ...named, ...options, imageName, 'sleep', '86400');
    this.#pids.set(name, await this.engine.run('inspect', '-f', '{{.State.Pid}}', name));
    await this.#serve(name, await this.addressesOf(name, network));
  }

  /** The server ends too, since it is among the container's processes. */
  async remove(...names: string[]): Promise<void> {
    for (const name of names) await this.engine.run('rm', '-f', name);
  }

  portOf(name: string): number {
    return this.#ports.get(name) ?? 0;
  }

  async addressesOf(name: string, network: string): Promise<string[]> {
    const format = `{{json (index .NetworkSettings.Networks "${network}")}}`;
    const found = JSON.parse(await this.engine.run('inspect', '-f', format, name)) as Attachment;
    return [found.IPAddress, found.GlobalIPv6Address].filter(Boolean);
  }

  /** Runs a shell script with this machine's programs in a network namespace. */
  async sh(place: Place, script: string): Promise<string> {
    return (await this.#inCluster(...this.#enter(place), 'sh', '-ec', script)).trim();
  }

  /** Each target has the form `tcp ADDRESS PORT`. */
  ask(place: Place, ...targets: string[]): Promise<string[]> {
    return this.#echo(place, 'ask', targets);
  }

  /**
   * Asks on one socket until the cluster ends. Returns a function that tells all answers so far.
   */
  async keepAsking(place: Place, target: string): Promise<() => string[]> {
    const file = await this.#inBackground([...this.#enter(place), ...echo, 'keep', target]);
    return () => readFileSync(file, 'utf8').trim().split('\n');
  }

  /** In the answers, `own` stands for the container's addresses in the network. */
  async routing(name: string, network: string): Promise<Facts> {
    const own = await this.addressesOf(name, network);
    const firstDefault = (option: string): Promise<string> =>
      this.sh(
        name,
        `link=$(ip ${option} route show default | awk '{ print $5; exit }')
        [ -z "$link" ] || ip -o ${option} addr show "$link" scope global | awk -F '[ /]+' '{ print $4 }'`,
      );
    const [ipv4, ipv6, sources] = await Promise.all([
      firstDefault('-4'),
      firstDefault('-6'),
      this.#echo(name, 'source', [internet.ipv4, internet.ipv6]),
    ]);
    const general = (address = ''): string => (own.includes(address) ? 'own' : address || 'none');
    return {
      'default route of IPv4': general(ipv4),
      'default route of IPv6': general(ipv6),
      'source of IPv4': general(sources[0]),
      'source of IPv6': general(sources[1]),
    };
  }

  /** What the clients of the container's mapped ports are told. */
  async arrivals(name: string, network: string): Promise<Facts> {
    const own = await this.addressesOf(name, network);
    const gateway = await this.sh(name, `ip route show default | awk '{ print $3 }'`);
    const known = { [internet.ipv4]: ' from the client', [gateway]: ' from the gateway' };
    const clients = [
      ['internet', host.ipv4],
      ['internet', host.ipv6],
      ['host', '127.0.0.1'],
    ] as const;
    const servers = ['all addresses', 'its own address'];
    const facts = clients.map(async ([client, address]) => {
      const questions = ['tcp', 'bulk', 'udp'].flatMap((protocol) =>
        servers.map((server, at) => ({
          text: `${protocol} from the ${client} to ${address}, with a server on ${server}`,
          target: `${protocol} ${address} ${this.portOf(name) + at}`,
        })),
      );
      const answers = await this.ask(client, ...questions.map(({ target }) => target));
      return questions.map(({ text }, at) => {
        const [local = '', remote = ''] = answers[at]?.split(' from ') ?? [];
        // An IPv6 client keeps its address only if Docker's bridge has IPv6.
        const seen = address === host.ipv6 ? '' : (known[remote] ?? remote);
        return [text, `${own.includes(local) ? 'own' : local}${seen}`];
      });
    });
    return Object.fromEntries((await Promise.all(facts)).flat());
  }

  /** What a program finds that looks around in the container. `own` is its network's interface. */
  async surroundings(name: string, network: string): Promise<Facts> {
    const [address] = await this.addressesOf(name, network);
    const own = await this.sh(name, `ip -o addr show to ${address} | awk '{ print $2 }'`);
    const routes = 'ip route show table all; ip -6 route show table all';
    const scripts = {
      'interfaces that are up': `ip -o link show up | awk -F '[ :@]+' '{ print $2 }'`,
      'interfaces of routes': `{ ip route; ip -6 route; } | grep -o 'dev [^ ]*' | sort -u`,
      'routing tables': `{ ${routes}; } | grep -o 'table [^ ]*' | sort -u`,
      'routing rules': 'ip rule; ip -6 rule',
      'marks and translations': `nft list ruleset 2>&1 | grep -E 'mark|dnat' | grep -v 127.0.0.11 || true`,
    };
    const facts = Object.entries(scripts).map(async ([fact, script]) => [
      fact,
      (await this.sh(name, script)).replaceAll(own, 'own'),
    ]);
    return Object.fromEntries(await Promise.all(facts));
  }

  /** As gluetun does: each interface admits only packets to its own subnets. */
  async admitOwnSubnets(name: string): Promise<void> {
    await this.sh(
      name,
      `nft 'add table ip vpn; add chain ip vpn input { type filter hook input priority 0; policy drop; }'
      nft add rule ip vpn input iifname lo accept
      ip route show scope link | while read -r subnet _ link _; do
        nft add rule ip vpn input iifname "$link" ip daddr "$subnet" accept
      done`,
    );
  }

  async observe(name: string, network: string): Promise<Facts> {
    const parts = [this.routing, this.arrivals, this.surroundings];
    return Object.assign(
      {},
      ...(await Promise.all(parts.map((part) => part.call(this, name, network)))),
    );
  }

  async #serve(place: Place, addresses: readonly string[]): Promise<void> {
    const withProcesses = place in namespaces ? [] : ['--pid'];
    const command = [...this.#enter(place), ...withProcesses, ...echo, 'serve', ...addresses];
    const file = await this.#inBackground(command);
    await eventually(async () => {
      const said = readFileSync(file, 'utf8');
      if (said !== 'listening\n') throw new Error(`the server of ${place} says: ${said}`);
    });
  }

  /** Returns the file with its output. */
  async #inBackground(command: readonly string[]): Promise<string> {
    const file = join(this.folder, `${randomUUID()}.log`);
    await this.#inCluster('sh', '-c', ': >"$0"; "$@" >"$0" 2>&1 &', file, ...command);
    return file;
  }

  async #echo(place: Place, verb: string, args: readonly string[]): Promise<string[]> {
    return (await this.#inCluster(...this.#enter(place), ...echo, verb, ...args))
      .trim()
      .split('\n');
  }

  #enter(place: Place): string[] {
    const pid = this.#pids.get(place);
    return pid
      ? ['nsenter', '-t', pid, '--net']
      : ['nsenter', `--net=/run/netns/${namespaces[place]}`];
  }

  #inCluster(...argv: string[]): Promise<string> {
    return output(this.control.call('run', { world: true, argv }));
  }
}
