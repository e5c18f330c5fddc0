// A machine beside the hosts of a local cluster, which enters a network with wg-quick.

import { writeFileSync } from 'node:fs';
import type { Stack } from '@skein/harness';
import { underlayAddress } from '@skein/local-cluster';

type World = Pick<Stack, 'dataDir' | 'sh' | 'output'>;

let count = 0;

/** Asks the name server in the file, since resolvconf would change the real /etc/resolv.conf. */
const lookup = `const [server, name, type] = process.argv.slice(1); dns.setServers([server]);
  dns.promises.resolve(name, type).then((all) => console.log(all.sort().join(' ')), (e) => console.log(e.code))`;

export class Laptop {
  private constructor(
    private readonly stack: World,
    readonly netns: string,
    readonly file: string,
  ) {}

  /** `file` is what `skein device add` has printed. `bridge` connects the hosts. */
  static async enter(stack: World, file: string, bridge = 'underlay'): Promise<Laptop> {
    const netns = `laptop${(count += 1)}`;
    const path = `${stack.dataDir}/${netns}.conf`;
    writeFileSync(path, file.replace(/^DNS = .*\n/m, ''), { mode: 0o600 });
    await stack.sh(`ip netns add ${netns}
      ip link add ${netns} master ${bridge} up type veth peer name eth0 netns ${netns}
      ip -n ${netns} address add ${underlayAddress.replace(/\d+$/, String(200 + count))}/24 dev eth0
      ip -n ${netns} link set eth0 up; ip -n ${netns} link set lo up
      nsenter --net=/run/netns/${netns} wg-quick up ${path} >${path}.log 2>&1 || cat ${path}.log >&2`);
    return new Laptop(stack, netns, file);
  }

  get addresses(): string[] {
    return this.#setting('Address').map((prefix) => prefix.replace(/\/.*/, ''));
  }

  get nameServer(): string {
    return this.#setting('DNS')[0] ?? '';
  }

  /** Returns the addresses, or the code of the error. */
  async resolve(name: string, type = 'A'): Promise<string> {
    const argv = [process.execPath, '-e', lookup, this.nameServer, name, type];
    return (await this.stack.output(argv, this.netns)).trim();
  }

  /** Sends more through the tunnel than its file says, as its user could. */
  async widen(prefix: string): Promise<void> {
    const allowed = [...this.#setting('AllowedIPs'), prefix].join();
    await this.stack.sh(`ip -n ${this.netns} route add ${prefix} dev ${this.netns}
      nsenter --net=/run/netns/${this.netns} wg set ${this.netns} peer ${this.#setting('PublicKey')[0]} allowed-ips ${allowed}`);
  }

  /** Otherwise a client notices a new WireGuard interface of its host only after 15 seconds. */
  async shakeHands(): Promise<void> {
    const quick = `nsenter --net=/run/netns/${this.netns} wg-quick`;
    const path = `${this.stack.dataDir}/${this.netns}.conf`;
    await this.stack.sh(`(${quick} down ${path}; ${quick} up ${path}) >${path}.log 2>&1`);
  }

  #setting(name: string): string[] {
    return new RegExp(`^${name} = (.*)$`, 'm').exec(this.file)?.[1]?.split(', ') ?? [];
  }
}
