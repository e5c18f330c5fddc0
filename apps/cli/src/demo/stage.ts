// The environment of the demo's steps: a running local cluster, its gateway, and common operations with containers.

import type { EndpointSpec, NetworkView } from '@skein/contracts';
import type { AttachedEndpoint } from '@skein/gateway-client';
import { memberProcess, ownEtcd, type LocalCluster, type RunResult } from '@skein/local-cluster';
import { resolverOf } from '@skein/names';
import { setTimeout as delay } from 'node:timers/promises';
import { NotYet, poll, within } from '../client/poll';
import { Api } from '../client/api';
import type { Figures } from './report';

export interface Container {
  readonly name: string;
  readonly endpoint: AttachedEndpoint;
  /** Address without prefix length. */
  readonly address: string;
}

export interface PingCount {
  readonly sent: number;
  readonly received: number;
}

/** Thrown if a check of a step fails. The message contains what was observed. */
export class CheckFailed extends Error {}

export function must(claim: boolean, seen: string): asserts claim {
  if (!claim) throw new CheckFailed(seen);
}

/** How long attaches and detaches wait for all hosts: enough for a machine that is busy with other things. */
export const hostsWaitMs = 20_000;

export class Stage {
  readonly api: Api;
  readonly figures: Figures = {};
  readonly containers = new Map<string, Container>();
  network: NetworkView | null = null;

  constructor(
    readonly cluster: LocalCluster,
    private readonly ping: string,
    private readonly store: string | undefined,
  ) {
    const { url, token } = cluster;
    // Sends each request only once, to measure how long Skein itself takes.
    this.api = new Api({ url, token, source: 'the demo' }, 1);
  }

  /** The name of the store's members in messages. */
  get members(): string {
    return this.store === ownEtcd ? 'members of etcd' : 'managers';
  }

  /** The process of a member. */
  memberProcess(id: string): string {
    return memberProcess({ store: this.store }, id);
  }

  web(): NetworkView {
    must(this.network !== null, 'the network was not created');
    return this.network;
  }

  container(name: string): Container {
    const found = this.containers.get(name);
    must(found !== undefined, `container ${name} was not attached`);
    return found;
  }

  /** Creates a container (an empty network namespace) on `host` and attaches it to the network with the same name. */
  async attachContainer(
    name: string,
    host: string,
    more: { service?: string } = {},
  ): Promise<Container> {
    const { netns } = await this.cluster.control.call('addContainer', { name });
    const endpoint = await this.attach({ host, name, sandbox: { netns }, ...more });
    must(
      (endpoint.faults ?? []).length === 0,
      `attach of ${name}: ${endpoint.faults?.[0]?.message}`,
    );
    const container = {
      name,
      endpoint,
      address: (endpoint.addresses[0] as string).split('/')[0] as string,
    };
    this.containers.set(name, container);
    const address = resolverOf(this.web().subnets);
    await this.cluster.control.call('setNameserver', { container: name, address });
    return container;
  }

  /** Attaches an endpoint to the network `web`. */
  attach(endpoint: EndpointSpec): Promise<AttachedEndpoint> {
    const values = { network: 'web', wait: hostsWaitMs };
    return this.api.post('/v1/networks/{network}/endpoints', endpoint, values);
  }

  run(container: string, ...argv: string[]): Promise<RunResult> {
    return this.cluster.control.call('run', { container, argv });
  }

  runIn(netns: string, ...argv: string[]): Promise<RunResult> {
    return this.cluster.control.call('run', { netns, argv });
  }

  async pingOnce(from: string, to: string, count = 1): Promise<PingCount> {
    const interval = count > 1 ? ['-i', '0.05'] : [];
    const result = await this.run(from, this.ping, '-c', String(count), '-W', '1', ...interval, to);
    return countOf(result);
  }

  /** Pings until it is stopped. `stop` returns the number of sent and answered pings. */
  startPings(from: string, to: string, tag: string): { stop(): Promise<PingCount> } {
    const running = this.cluster.control.call('run', {
      container: from,
      argv: [this.ping, '-i', '0.02', '-W', '1', to],
      tag,
      timeoutMs: 120_000,
    });
    running.catch(() => undefined);
    return {
      stop: async () => {
        // Time for the last reply to arrive.
        await delay(100);
        await this.cluster.control.call('interrupt', { tag });
        return countOf(await running);
      },
    };
  }

  /** Addresses to which a name resolves in a container. Empty if it does not resolve. */
  async resolve(container: string, name: string): Promise<string[]> {
    const result = await this.run(container, 'getent', 'ahostsv4', name);
    const addresses = result.stdout.split('\n').map((line) => line.split(/\s+/)[0] ?? '');
    return [...new Set(addresses.filter((address) => address !== ''))];
  }

  /** Names of the namespaces that agents created for the network, one for each host with endpoints. */
  async networkNamespaces(): Promise<string[]> {
    const { names } = await this.cluster.control.call('netnsList', {});
    return names.filter((name) => name.startsWith('sk-'));
  }

  /** Repeats the check until it returns a value. Fails after a timeout. */
  until<T>(what: string, timeoutMs: number, look: () => Promise<T | null>): Promise<T> {
    const late = new NotYet(new CheckFailed(`timed out after ${timeoutMs} ms: ${what}`));
    return poll<T>(within(timeoutMs, 25), async () => (await look()) ?? late);
  }
}

function countOf(result: RunResult): PingCount {
  const found = /(\d+) packets transmitted, (\d+)(?: packets)? received/.exec(result.stdout);
  must(found !== null, `ping said: ${(result.stderr || result.stdout).trim()}`);
  // An interrupted ping may have sent one more packet without waiting for the reply.
  return { sent: Number(found[1]), received: Number(found[2]) };
}
