// The network of a run with its containers, and all the ways in which its parties can call each other.

import type { Asked, Stack } from '@skein/harness';
import { netnsOfHost, underlayAddress } from '@skein/local-cluster';
import type { ProcessCalls } from '../process-calls';
import type { Dial, Dialer } from './dialer-main';
import { ports, services, type Container, type Party } from './model';

export const hostIds = ['h1', 'h2', 'h3'];
export const networkPath = '/v1/networks/shop';
/** That of the cluster itself, in which the dialer runs. */
export const outsideNetns = '/proc/self/ns/net';
const firstPublished = 18_080;

export type Placed = Container & { readonly netns: string; readonly addresses: readonly string[] };

export interface Call extends Dial {
  readonly way: 'direct' | 'service address' | 'published port' | 'from a host' | 'outbound';
  readonly from: Party;
  /** Any one of them may get it. */
  readonly to: readonly Party[];
  /** At the server. */
  readonly targetPort: number;
}

const bare = (text: string): string => text.replace(/\/.*/, '');
const outside: Party = { kind: 'outside', name: 'outside' };

export class Scene {
  readonly containers = new Map<string, Placed>();
  readonly #serviceAddresses = new Map<string, string[]>();

  constructor(
    private readonly world: Stack,
    private readonly dialer: ProcessCalls<Dialer>,
  ) {}

  /** Returns the body of a successful answer, and throws otherwise. */
  async ask(method: Asked['method'], path: string, body?: unknown) {
    const answer = await this.world.rest.ask({ method, path, body, timeoutMs: 30_000 });
    if (answer.code !== '')
      throw new Error(`${method} ${path}: ${answer.body?.detail ?? answer.code}`);
    return answer.body;
  }

  async open(): Promise<void> {
    const subnets = [{ cidr: '10.83.0.0/20' }, { cidr: 'fd83::/64' }];
    const options = { services: 'vip', outbound: true, hostAccess: true, fastPath: true };
    await this.ask('POST', '/v1/networks', { name: 'shop', subnets, ...options });
    await this.dialer.call('serve', outside.name, outsideNetns);
    for (const [at, name] of services.entries()) {
      const { addresses } = await this.ask('POST', `${networkPath}/services`, { name });
      this.#serviceAddresses.set(name, (addresses as string[]).map(bare));
      const published = { ports: [`${firstPublished + at}:80`] };
      await this.ask('POST', `${networkPath}/services/${name}/ports`, published);
    }
  }

  /** Its servers run, but it has no interface yet. */
  async prepare(container: Container): Promise<Placed> {
    const { name } = container;
    const { netns } = await this.world.cluster.control.call('addContainer', { name });
    await this.dialer.call('serve', name, netns);
    return { ...container, netns, addresses: [] };
  }

  /** Returns the hosts that have not confirmed it. */
  async attach(container: Placed): Promise<string[]> {
    const { name, host, service, labels, netns } = container;
    const spec = { name, host, service, labels, sandbox: { netns } };
    const { addresses, behind } = await this.ask(
      'POST',
      `${networkPath}/endpoints?wait=20000`,
      spec,
    );
    this.containers.set(name, { ...container, addresses: (addresses as string[]).map(bare) });
    return behind as string[];
  }

  async detach(name: string): Promise<void> {
    this.containers.delete(name);
    await this.ask('DELETE', `${networkPath}/endpoints/${name}?wait=20000`);
    await this.dialer.call('stopServing', name);
    await this.world.cluster.control.call('removeContainer', { name });
  }

  callsFrom(from: Party & { netns: string }, way: Call['way'] = 'direct'): Call[] {
    const others = [...this.containers.values()].filter(({ name }) => name !== from.name);
    return others.flatMap((to) => this.#onAllPorts(way, from, [to], to.addresses));
  }

  calls(): Call[] {
    const all = [...this.containers.values()];
    const backendsOf = (name: string) => all.filter(({ service }) => service === name);
    const served = services.filter((name) => backendsOf(name).length > 0);
    const fromContainers = all.flatMap((from) => [
      ...this.callsFrom(from),
      ...this.#onAllPorts('outbound', from, [outside], [underlayAddress]),
      ...served.flatMap((name) =>
        this.#onAllPorts(
          'service address',
          from,
          backendsOf(name),
          this.#serviceAddresses.get(name),
        ),
      ),
    ]);
    const host = { kind: 'host', name: 'h1', netns: `/run/netns/${netnsOfHost('h1')}` } as const;
    const published = served.flatMap((name) =>
      hostIds.map((id): Call => ({
        way: 'published port',
        from: outside,
        to: backendsOf(name),
        netns: outsideNetns,
        address: underlayAddress.replace(/\d+$/, id.slice(1)),
        protocol: 'tcp',
        port: firstPublished + services.indexOf(name),
        targetPort: 80,
      })),
    );
    return [...fromContainers, ...this.callsFrom(host, 'from a host'), ...published];
  }

  #onAllPorts(
    way: Call['way'],
    from: Party & { netns: string },
    to: readonly Party[],
    addresses: readonly string[] = [],
  ): Call[] {
    const { netns } = from;
    return addresses.flatMap((address) =>
      ports.map((port) => ({ way, from, to, netns, address, ...port, targetPort: port.port })),
    );
  }
}

export function callText({ from, to, way, address, port, protocol }: Call): string {
  return `${from.name} → ${to.map(({ name }) => name).join(' or ')} (${way}, ${address} ${port}/${protocol})`;
}

export const dialOf = ({ netns, address, protocol, port, keep }: Dial): Dial => ({
  netns,
  address,
  protocol,
  port,
  keep,
});
