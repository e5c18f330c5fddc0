// `bench services`: traffic through a service address between two hosts. Throughput is compared with a direct connection in a network
// without service addresses, and new connections with HAProxy in that network. Then it measures a change among thousands of services.

import { join } from 'node:path';
import { answerOf, type Place, type Places, type Stack } from '@skein/harness';
import { seededRandom } from '@skein/swim';
import { answered, demandRoot, type BenchRun } from '../bench-run';
import { listening, transfer, type Way } from '../dataplane/transfer';
import { inAnyOrder } from '../dataplane/run-order';
import { rowsOf, type FigureRow, type Measure, type Sample } from '../figure';
import type { Machine } from '../machine';
import { ofPairs } from '../ratio';
import { withStack } from '../stack/bench-stack';

export interface ServicesOptions extends BenchRun {
  readonly rounds: number;
  /** Duration of one transfer. */
  readonly seconds: number;
  /** Number of services among which one changes. */
  readonly services: number;
}

export interface ServicesReport {
  readonly what: 'services';
  readonly machine: Machine;
  readonly rounds: number;
  readonly seconds: number;
  readonly rows: readonly FigureRow[];
  readonly missed: number;
}

const port = '5202';
/** Enough to keep the processors busy. A single client mostly waits for them to wake up. */
const busyClients = 8;
const declaringClients = 32;
const inside = (container: string): Place => ({ at: 'container', container });

export async function benchServices(options: ServicesOptions): Promise<ServicesReport> {
  const { rounds, seconds } = options;
  demandRoot('services');
  return withStack({ ...options, hosts: 2 }, async (stack, machine, signal) => {
    const rows = await new ServicesBench(stack, options, signal).run();
    const missed = rows.filter(({ met }) => met === false).length;
    return { what: 'services', machine, rounds, seconds, rows, missed };
  });
}

class ServicesBench {
  readonly #places: Places;
  /** Fixed, so that each run measures in the same order. */
  readonly #random = seededRandom(1);

  constructor(
    private readonly stack: Stack,
    private readonly options: ServicesOptions,
    private readonly signal: AbortSignal,
  ) {
    this.#places = stack.places;
  }

  async run(): Promise<FigureRow[]> {
    const direct = await this.#network('plain', '10.251.0.0/16', 'dns');
    const backend = await this.#network('balanced', '10.252.0.0/16', 'vip');
    const web = await this.stack.ask('GET', '/v1/networks/balanced/services/web');
    const balanced = { ...backend, address: firstAddress(web) };
    for (const way of [direct, backend, balanced]) await answered(this.#places, way);
    const throughput = await this.#compare(
      { figure: 'tcp', title: 'TCP, 1 stream; peer: direct' },
      { name: 'throughput', unit: 'Gbit/s', goal: { of: 'ratio', atLeast: 0.85 } },
      { skein: balanced, peer: direct },
      (way) => transfer(this.#places, way, 'tcp-1', this.options.seconds),
    );
    return [
      ...throughput,
      ...(await this.#connections(balanced, direct)),
      ...(await this.#changes()),
    ];
  }

  async #network(name: string, cidr: string, services: string): Promise<Way> {
    await this.stack.ask('POST', '/v1/networks', { name, subnets: [{ cidr }], services });
    const [client, server] = [`${name}-client`, `${name}-server`];
    await this.#attach(name, await this.#container('h1', client));
    const address = await this.#attach(name, await this.#container('h2', server), 'web');
    return { client: inside(client), server: inside(server), address };
  }

  async #container(host: string, name: string): Promise<object> {
    const { netns } = await this.stack.cluster.control.call('addContainer', { name });
    return { host, name, sandbox: { netns } };
  }

  /** Returns its address when all hosts have confirmed it. */
  async #attach(network: string, endpoint: object, service?: string): Promise<string> {
    const path = `/v1/networks/${network}/endpoints?wait=10000`;
    return firstAddress(await this.stack.ask('POST', path, { ...endpoint, service }));
  }

  async #compare(
    head: { figure: string; title: string },
    measure: Measure,
    ways: { skein: Way; peer: Way | null },
    run: (way: Way) => Promise<Sample>,
  ): Promise<FigureRow[]> {
    const samples = { skein: [] as Sample[], peer: [] as Sample[] };
    for (let round = 1; round <= this.options.rounds; round += 1) {
      for (const side of inAnyOrder(this.#random, ['skein', 'peer'] as const)) {
        this.signal.throwIfAborted();
        const way = ways[side];
        if (way !== null) samples[side].push(await run(way));
      }
      this.options.progress(`${head.title}, round ${round}`);
    }
    return rowsOf(head, [measure], samples, ofPairs);
  }

  async #connections(balanced: Way, direct: Way): Promise<FigureRow[]> {
    const { home, seconds } = this.options;
    const program = [
      process.execPath,
      join(home, 'lab/bench/src/services/connection-program.mjs'),
      port,
      String(busyClients),
    ];
    for (const { server } of [balanced, direct])
      await listening(this.#places.start(server, program).stdout);
    const ways = { skein: balanced, peer: await this.#proxy(direct) };
    const rate: Measure = { name: 'rate', unit: 'per second' };
    const run = async (way: Way): Promise<Sample> => {
      const command = [...program, way.address, String(seconds)];
      return { rate: Number(await this.#places.run(way.client, command)) };
    };
    const title = (how: string): string => `new connections, ${how}; peer: HAProxy`;
    return [
      ...(await this.#compare(
        { figure: 'connections', title: title(`${busyClients} at a time`) },
        { ...rate, goal: { of: 'ratio', atLeast: 2 } },
        ways,
        run,
      )),
      // No balancer can be faster than none.
      ...(await this.#compare(
        { figure: 'direct-connections', title: title('without a service address') },
        rate,
        { ...ways, skein: direct },
        run,
      )),
    ];
  }

  /** HAProxy runs in a container on the client's host. Null if it is not installed. */
  async #proxy(direct: Way): Promise<Way | null> {
    const address = await this.#attach('plain', await this.#container('h1', 'proxy'));
    const config = [
      ...['global', 'maxconn 100'],
      ...['defaults', 'mode tcp', 'timeout connect 5s', 'timeout client 5s', 'timeout server 5s'],
      ...['listen web', `bind :${port}`, `server one ${direct.address}:${port}`],
    ];
    // It needs a file that it can read twice.
    const script = `command -v haproxy || exit 0; file=$(mktemp); printf '%s\\n' "$@" >$file
      haproxy -D -f $file >&2; status=$?; rm $file; exit $status`;
    const found = await this.#places.run(inside('proxy'), ['sh', '-c', script, 'sh', ...config]);
    return found === '' ? null : { ...direct, address };
  }

  async #changes(): Promise<FigureRow[]> {
    const { services, rounds, progress } = this.options;
    progress(`declaring ${services} services`);
    let declared = 1;
    const clients = await this.stack.connections(declaringClients);
    await Promise.all(
      clients.map(async (client) => {
        while (declared < services && !this.signal.aborted) {
          const name = `service-${(declared += 1)}`;
          answerOf(await client.request('POST', '/v1/networks/balanced/services', { name }));
        }
        client.close();
      }),
    );
    const skein: Sample[] = [];
    // The first also waits until the hosts have all services.
    for (let round = 0; round <= rounds; round += 1) {
      this.signal.throwIfAborted();
      const endpoint = await this.#container('h2', `backend-${round}`);
      const startMs = performance.now();
      await this.#attach('balanced', endpoint, 'web');
      if (round > 0) skein.push({ 'until all hosts have it': performance.now() - startMs });
    }
    return rowsOf(
      { figure: 'change', title: `a new backend among ${services} services` },
      [{ name: 'until all hosts have it', unit: 'ms', goal: { of: 'value', atMost: 100 } }],
      { skein, peer: [] },
    );
  }
}

function firstAddress(answer: unknown): string {
  return (answer as { addresses: string[] }).addresses[0]?.split('/')[0] ?? '';
}
