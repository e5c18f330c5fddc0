// `bench policy`: traffic between two hosts in a network with many rules and endpoints, compared
// with a network without a policy and with one that has a single rule. Then the cost of collecting
// flows, the time until all hosts enforce a change, and a container with many flows.

import { join } from 'node:path';
import { SkeinError } from '@skein/contracts';
import type { Stack } from '@skein/harness';
import { seededRandom } from '@skein/swim';
import { answered, demandRoot, machineOf, type BenchRun } from '../bench-run';
import { listening, transfer, type Way } from '../dataplane/transfer';
import { inAnyOrder } from '../dataplane/run-order';
import { rowsOf, type FigureRow, type Measure, type Sample } from '../figure';
import { ofPairs } from '../ratio';
import type { ServicesReport } from '../services/bench-services';
import { withStack } from '../stack/bench-stack';
import { BusyContainer } from './busy-container';
import { freshName, lookups } from './lookups';

export const policyGroups = ['rules', 'busy'] as const;

export interface PolicyOptions extends BenchRun {
  readonly only: readonly (typeof policyGroups)[number][];
  /** Of the busy container. */
  readonly flows: number;
  readonly rounds: number;
  /** Duration of one transfer. */
  readonly seconds: number;
  /** Of the large network. It has ten endpoints for each rule. */
  readonly rules: number;
}

type PolicyReport = Omit<ServicesReport, 'what'> & { readonly what: 'policy' };

const networks = {
  plain: {},
  /** It has connection tracking and `br_netfilter`, which a policy needs too. */
  tracked: { flows: true },
  small: { policy: 'deny' },
  large: { policy: 'deny' },
  watched: { policy: 'deny', flows: true },
  named: { policy: 'deny', outbound: true },
};
type Name = keyof typeof networks;
const subnetOf = (name: Name): string => `10.${240 + Object.keys(networks).indexOf(name)}.0`;
const loaded = ['plain', 'tracked', 'small', 'large', 'watched'] as const;

const hosts = ['h1', 'h2'];
const endpointsOfRule = 10;
const batchSize = 200;
const [port, busyClients] = ['5202', '8'];
const measured = {
  name: 'measured',
  from: 'service=client',
  to: 'service=server',
  ports: ['5201-5202', '5201/udp', 'icmp'],
};
const wait = 'wait=30000';
/** Each round restarts the agent. */
const maxBusyRounds = 5;

export async function benchPolicy(options: PolicyOptions): Promise<PolicyReport> {
  const { rounds, seconds } = options;
  demandRoot('policy');
  const machine = machineOf(options);
  const cluster = { ...options, hosts: hosts.length, gossipPreset: 'lan' } as const;
  const rows: FigureRow[] = [];
  // Each group has its own cluster, since the large network would add to the agent's memory.
  if (options.only.includes('rules')) {
    const run = (stack: Stack, signal: AbortSignal) =>
      new PolicyBench(stack, options, signal).run();
    rows.push(...(await withStack(cluster, (stack, _, signal) => run(stack, signal))));
  }
  if (options.only.includes('busy')) {
    const busy = { ...options, rounds: Math.min(rounds, maxBusyRounds) };
    rows.push(...(await withStack(cluster, (stack) => new BusyContainer(stack, busy).run())));
  }
  const missed = rows.filter(({ met }) => met === false).length;
  return { what: 'policy', machine, rounds, seconds, rows, missed };
}

class PolicyBench {
  readonly #ways = new Map<Name, Way>();
  /** Fixed, so that each run measures in the same order. */
  readonly #random = seededRandom(1);

  constructor(
    private readonly stack: Stack,
    private readonly options: PolicyOptions,
    private readonly signal: AbortSignal,
  ) {}

  async run(): Promise<FigureRow[]> {
    const { rules, seconds } = this.options;
    await this.stack.serveWebSites();
    for (const name of Object.keys(networks) as Name[]) await this.#open(name);
    await this.#fill();
    const large = `${rules} rules and ${rules * endpointsOfRule} endpoints`;
    const load = (kind: 'tcp-1' | 'udp') => (name: Name) =>
      transfer(this.stack.places, this.#way(name), kind, seconds);
    const tcp = await this.#rounds('TCP', loaded, load('tcp-1'));
    const udp = await this.#rounds('small packets', ['plain', 'tracked', 'large'], load('udp'));
    const changes = await this.#rounds('changes', ['small', 'large'], (name) => this.#change(name));
    const asked = await this.#lookups();
    // Last, since a deleted rule takes longer while the kernel tracks these connections.
    const connections = await this.#connections();
    const throughput = (atLeast?: number): Measure[] => [
      { name: 'throughput', unit: 'Gbit/s', ...(atLeast && { goal: { of: 'ratio', atLeast } }) },
      { name: 'processor time', unit: 'ms per Gbit' },
    ];
    const rate: Measure[] = [{ name: 'rate', unit: 'per second' }];
    const packets: Measure = { name: 'packets that arrived', unit: 'per second' };
    const within = { unit: 'ms', goal: { of: 'value', atMost: 200 } } as const;
    const times = ['a new rule', 'a deleted rule', 'a new endpoint'].map((name) => ({
      name,
      ...within,
    }));
    return [
      ...tcp('tcp', `TCP with ${large}; peer: no policy`, throughput(0.95), ['large', 'plain']),
      ...tcp('tcp-rules', `TCP with ${large}; peer: one rule`, throughput(0.95), [
        'large',
        'small',
      ]),
      ...udp(
        'udp',
        'small packets; peer: no policy',
        [{ ...packets, goal: { of: 'ratio', atLeast: 0.85 } }],
        ['large', 'plain'],
      ),
      ...tcp('tcp-tracked', 'TCP with tracking alone; peer: without', throughput(), [
        'tracked',
        'plain',
      ]),
      ...udp(
        'udp-tracked',
        'small packets with tracking alone; peer: without',
        [packets],
        ['tracked', 'plain'],
      ),
      ...connections('connections', 'new connections; peer: no policy', rate, ['large', 'plain']),
      ...tcp('flows-tcp', 'TCP with flows; peer: without', throughput(), ['watched', 'small']),
      ...connections('flows-connections', 'new connections with flows; peer: without', rate, [
        'watched',
        'small',
      ]),
      ...asked,
      ...changes('change', `until all hosts enforce it, among ${large}; peer: one rule`, times, [
        'large',
        'small',
      ]),
    ];
  }

  #way(name: Name): Way {
    return this.#ways.get(name) as Way;
  }

  /** Throws if a host has not confirmed the change. */
  async #confirmed(method: string, name: Name, path: string, body?: object): Promise<unknown> {
    this.signal.throwIfAborted();
    const answer = await this.stack.ask(method, `/v1/networks/${name}/${path}`, body);
    const { behind, hostFaults = [] } = answer as { behind: string[]; hostFaults?: object[] };
    if (behind.length > 0) {
      const message = `${behind.join()} did not confirm ${method} ${path}: ${JSON.stringify(hostFaults)}`;
      throw new SkeinError('unavailable', message);
    }
    return answer;
  }

  async #open(name: Name): Promise<void> {
    const subnets = [{ cidr: `${subnetOf(name)}.0/16` }];
    await this.stack.ask('POST', '/v1/networks', { name, subnets, ...networks[name] });
    await this.#confirmed('POST', name, `policy?${wait}`, { rules: [measured] });
    const attach = async (service: string, host: string) => {
      const container = `${name}-${service}`;
      const { netns } = await this.stack.cluster.control.call('addContainer', { name: container });
      const spec = { host, name: container, service, sandbox: { netns } };
      const answer = await this.#confirmed('POST', name, `endpoints?${wait}`, spec);
      const address = (answer as { addresses: string[] }).addresses[0]?.split('/')[0] ?? '';
      return { place: { at: 'container', container } as const, address };
    };
    const [client, server] = [await attach('client', 'h1'), await attach('server', 'h2')];
    this.#ways.set(name, { client: client.place, server: server.place, address: server.address });
    await answered(this.stack.places, this.#way(name));
  }

  /** Each further service may call the next one. Every tenth calls the measured server instead. */
  async #fill(): Promise<void> {
    const { rules: count, progress } = this.options;
    progress(`attaching ${count * endpointsOfRule} endpoints`);
    const all = Array.from({ length: count * endpointsOfRule }, (_, at) => ({
      host: hosts[at % hosts.length],
      service: `s${Math.floor(at / endpointsOfRule)}`,
    }));
    for (let at = 0; at < all.length; at += batchSize) {
      const endpoints = all.slice(at, at + batchSize);
      await this.#confirmed('POST', 'large', `endpoints:batch?${wait}`, { endpoints });
    }
    const rules = Array.from({ length: count - 1 }, (_, at) => ({
      name: `r${at}`,
      from: `service=s${at}`,
      ports: [String(1_000 + at)],
      to: at % 10 === 0 ? measured.to : `service=s${at + 1}`,
    }));
    const apply = () =>
      this.#confirmed('POST', 'large', `policy?${wait}`, { rules: [measured, ...rules] });
    const startMs = performance.now();
    // This changes every endpoint, so a busy machine may need longer than one push may take.
    await apply().catch(apply).catch(apply);
    progress(`applied ${count} rules in ${Math.round(performance.now() - startMs)} ms`);
  }

  /** Measures the networks in each round, and returns a function that compares two of them. */
  async #rounds(what: string, names: readonly Name[], run: (name: Name) => Promise<Sample>) {
    const samples = new Map(names.map((name) => [name, [] as Sample[]]));
    for (let round = 1; round <= this.options.rounds; round += 1) {
      for (const name of inAnyOrder(this.#random, names)) {
        this.signal.throwIfAborted();
        samples.get(name)?.push(await run(name));
      }
      this.options.progress(`${what}, round ${round}`);
    }
    return (figure: string, title: string, measures: Measure[], compared: [Name, Name]) => {
      const [skein = [], peer = []] = compared.map((name) => samples.get(name));
      return rowsOf({ figure, title }, measures, { skein, peer }, ofPairs);
    };
  }

  async #lookups(): Promise<FigureRow[]> {
    const rule = { from: measured.from, to: `domain=*.${freshName}` };
    await this.#confirmed('POST', 'named', `policy/rules?${wait}`, rule);
    const compare = await this.#rounds('lookups', ['plain', 'named'], (name) =>
      lookups(this.stack, this.#way(name).client, `${subnetOf(name)}.1`),
    );
    const times: Measure[] = [
      { name: 'p50', unit: 'µs', goal: { of: 'value', atMost: 2_000 } },
      { name: 'p99', unit: 'µs' },
    ];
    return compare('lookup', 'a lookup that opens an address; peer: no policy', times, [
      'named',
      'plain',
    ]);
  }

  async #connections() {
    const { home, seconds } = this.options;
    const file = join(home, 'lab/bench/src/services/connection-program.mjs');
    const program = [process.execPath, file, port, busyClients];
    for (const name of loaded)
      await listening(this.stack.places.start(this.#way(name).server, program).stdout);
    return this.#rounds('new connections', loaded, async (name) => {
      const { client, address } = this.#way(name);
      return {
        rate: Number(await this.stack.places.run(client, [...program, address, String(seconds)])),
      };
    });
  }

  /** The rule has a selector that no other has. */
  async #change(name: Name): Promise<Sample> {
    const timed = async (method: string, path: string, body?: object): Promise<number> => {
      const startMs = performance.now();
      await this.#confirmed(method, name, path, body);
      return performance.now() - startMs;
    };
    const rule = { name: 'new', from: `name=${name}-server`, to: measured.from, ports: ['80'] };
    return {
      'a new rule': await timed('POST', `policy/rules?${wait}`, rule),
      'a deleted rule': await timed('DELETE', `policy/rules?${wait}&names=${rule.name}`),
      'a new endpoint': await timed('POST', `endpoints?${wait}`, { host: 'h1', service: 'client' }),
    };
  }
}
