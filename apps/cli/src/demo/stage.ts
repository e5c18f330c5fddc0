// The environment of the demo's steps: a running local cluster, its gateway, and common operations with containers.

import type { EndpointSpec, Feature, NetworkView } from '@skein/contracts';
import { errorCodes, isErrorCode, SkeinError } from '@skein/errors';
import { newKey, type AttachedEndpoint } from '@skein/gateway-client';
import { withoutPrefix } from '@skein/ip';
import { memberProcess, ownEtcd, type LocalCluster, type RunResult } from '@skein/local-cluster';
import { resolverOf } from '@skein/names';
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

/** Throws if a check of a step fails. The message contains what was observed. */
export function must(condition: boolean, seen: string): asserts condition {
  if (!condition) throw new Error(seen);
}

export const hosts = ['h1', 'h2', 'h3'];
/** This limit only ends a demo that hangs. A slow machine must not reach it. */
export const hangLimitMs = 300_000;
/** Whether a busy machine can cause this error. */
const isPassing = (code: string): boolean =>
  (isErrorCode(code) && errorCodes[code].retryable) ||
  ['unknown_outcome', 'host_not_up'].includes(code);

function mustHaveNoRefusal(faults: readonly { code: string; message: string }[] = []): void {
  const refusal = faults.find(({ code }) => !isPassing(code));
  must(refusal === undefined, `a host has failed to program the change: ${refusal?.message}`);
}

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
    this.api = new Api({ url, token, source: 'the demo' }, Infinity);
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
    const [fault] = endpoint.faults ?? [];
    must(fault === undefined, `attach of ${name}: ${fault?.message}`);
    await this.programmed(endpoint.behind, endpoint.revision);
    const container = {
      name,
      endpoint,
      address: withoutPrefix(endpoint.addresses[0] as string),
    };
    this.containers.set(name, container);
    const address = resolverOf(this.web().subnets);
    await this.cluster.control.call('setNameserver', { container: name, address });
    return container;
  }

  /** Attaches an endpoint to the network `web`. */
  attach(endpoint: EndpointSpec): Promise<AttachedEndpoint> {
    const key = newKey();
    const route = '/v1/networks/{network}/endpoints';
    return this.#repeat(() => this.api.post(route, endpoint, { network: 'web' }, key));
  }

  detach(endpoint: string): Promise<void> {
    const route = '/v1/networks/{network}/endpoints/{endpoint}';
    return this.#remove(() => this.api.delete(route, { network: 'web', endpoint }));
  }

  deleteService(service: string): Promise<void> {
    const route = '/v1/networks/{network}/services/{service}';
    return this.#remove(() => this.api.delete(route, { network: 'web', service }));
  }

  updateNetwork(options: object): Promise<void> {
    return this.change(() => this.api.patch('/v1/networks/{network}', options, { network: 'web' }));
  }

  /** Repeats a change until all hosts have confirmed it. Each answer waits only briefly (P6). */
  async change(
    request: () => Promise<Pick<AttachedEndpoint, 'behind' | 'hostFaults'>>,
  ): Promise<void> {
    await this.until('all hosts confirm the change', async () => {
      const { behind, hostFaults } = await this.#repeat(request);
      mustHaveNoRefusal(hostFaults);
      return behind.length === 0 ? true : null;
    });
  }

  /** Waits until these hosts have programmed a revision that concerns them. */
  async programmed(hostIds: readonly string[], revision: number): Promise<void> {
    for (const host of hostIds) {
      await this.until(`${host} has programmed revision ${revision}`, async () => {
        const { programmed, faults } = await this.api.get('/v1/hosts/{host}', { host });
        mustHaveNoRefusal(faults);
        return programmed >= revision ? true : null;
      });
    }
  }

  /** Returns why the hosts lack one of these features. They all share one kernel. */
  async lackOf(needs: readonly Feature[]): Promise<string | undefined> {
    const host = await this.api.get('/v1/hosts/{host}', { host: 'h3' });
    const lacking = needs.find((feature) => !host.features?.includes(feature));
    return lacking && (host.missingFeatures?.[lacking] ?? `the hosts lack the feature ${lacking}`);
  }

  #repeat<Answer>(request: () => Promise<Answer>): Promise<Answer> {
    return poll<Answer>(within(hangLimitMs, 100), () =>
      request().catch((thrown: unknown) => {
        if (isPassing(SkeinError.from(thrown).code)) return new NotYet(thrown);
        throw thrown;
      }),
    );
  }

  /** A repeated deletion finds nothing if an earlier attempt has worked. */
  async #remove(request: () => Promise<unknown>): Promise<void> {
    let attempts = 0;
    await this.#repeat(() => {
      attempts += 1;
      return request();
    }).catch((thrown: unknown) => {
      if (attempts === 1 || !SkeinError.from(thrown).code.endsWith('_not_found')) throw thrown;
    });
  }

  run(container: string, ...argv: string[]): Promise<RunResult> {
    return this.cluster.control.call('run', { container, argv });
  }

  runIn(netns: string, ...argv: string[]): Promise<RunResult> {
    return this.cluster.control.call('run', { netns, argv });
  }

  async pingOnce(from: string, to: string, count = 1): Promise<PingCount> {
    const interval = count > 1 ? ['-i', '0.05'] : [];
    const argv = [this.ping, '-c', String(count), '-W', '10', ...interval, to];
    return countOf(await this.run(from, ...argv));
  }

  /** Resolves when the first ping is sent. `stop` returns the number of sent and answered pings. */
  async startPings(from: string, to: string, tag: string): Promise<{ stop(): Promise<PingCount> }> {
    const before = await this.#echoCounts(from);
    const running = this.cluster.control.call('run', {
      container: from,
      argv: [this.ping, '-q', '-i', '0.02', to],
      tag,
      timeoutMs: hangLimitMs,
    });
    running.catch(() => undefined);
    await this.until(`${from} pings ${to}`, async () =>
      (await this.#echoCounts(from)).sent > before.sent ? true : null,
    );
    return {
      stop: async () => {
        await this.cluster.control.call('interrupt', { tag });
        await running;
        const after = await this.#echoCounts(from);
        return { sent: after.sent - before.sent, received: after.received - before.received };
      },
    };
  }

  /** The kernel's counts of pings. An interrupted `ping` would miss a reply that it has not read. */
  async #echoCounts(container: string): Promise<PingCount> {
    const { stdout } = await this.run(container, 'grep', '^Icmp:', '/proc/net/snmp');
    const [names = [], values = []] = stdout.split('\n').map((line) => line.split(' '));
    const count = (name: string): number => Number(values[names.indexOf(name)]);
    return { sent: count('OutEchos'), received: count('InEchoReps') };
  }

  /** Waits until the name resolves in the container, and returns its addresses as text. */
  addressOf(container: string, name: string): Promise<string> {
    return this.until(`the name ${name} resolves`, async () => {
      return (await this.resolve(container, name)).join() || null;
    });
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
  until<T>(what: string, look: () => Promise<T | null>): Promise<T> {
    const late = new NotYet(new Error(`timed out after ${hangLimitMs} ms: ${what}`));
    return poll<T>(within(hangLimitMs, 25), async () => (await look()) ?? late);
  }
}

function countOf(result: RunResult): PingCount {
  const found = /(\d+) packets transmitted, (\d+)(?: packets)? received/.exec(result.stdout);
  must(found !== null, `ping said: ${(result.stderr || result.stdout).trim()}`);
  return { sent: Number(found[1]), received: Number(found[2]) };
}
