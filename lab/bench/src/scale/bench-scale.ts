// `bench scale`: lets one network grow on a whole cluster with real agents and kernels. Measures at each size the time of an attach, the
// memory of each process and its restart time, and checks that all parts know the same number of endpoints.

import { SkeinError } from '@skein/contracts';
import { type Stack, unlessTaken } from '@skein/harness';
import type { BenchRun } from '../bench-run';
import type { Machine } from '../machine';
import { spreadOf } from '../spread';
import { withStack } from '../stack/bench-stack';
import { ProcessClock, timesBetween } from '../stack/process-times';
import { countEverywhere, type Counts } from './counts';
import { restartTimes, type RestartTimes } from './restarts';

export interface ScaleOptions extends BenchRun {
  /** Endpoints in the network, ascending. */
  readonly sizes: readonly number[];
}

export interface ScaleRow {
  readonly endpoints: number;
  /** The largest number of endpoints on one host. */
  readonly onOneHost: number;
  /** Milliseconds per endpoint when attached in batches. */
  readonly batchedMs: number;
  /** Median time of single attaches, in milliseconds. */
  readonly aloneMs: number;
  /** Attaches whose answer listed a host as behind. */
  readonly behind: number;
  /** Processor time of all processes per endpoint when attached in batches, in milliseconds. */
  readonly batchedCpuMs: number;
  readonly restarts: RestartTimes;
  /** Proportional set size in MiB. */
  readonly memoryMib: Readonly<Record<string, number>>;
  readonly counts: Counts;
  readonly agrees: boolean;
}

export interface ScaleReport {
  readonly what: 'scale';
  readonly machine: Machine;
  readonly hosts: number;
  readonly batchSize: number;
  readonly labelBytes: number;
  readonly rows: readonly ScaleRow[];
}

/** The hosts of every ten endpoints: with 50,000 in total, no host has more than 15,000. */
const placement = ['h1', 'h1', 'h1', 'h2', 'h2', 'h2', 'h3', 'h3', 'h3', 'h4'] as const;
const hosts = new Set(placement).size;
export const mostOnOneHost = 3 / placement.length;
const batchSize = 200;
const labelBytes = 1_024;
/** At each size, how many endpoints are attached one by one, and how many test that a restarted service works again. */
const alone = 21;
const afterRestarts = 3;
/** How long an attach waits for the hosts. */
const waitMs = 30_000;
const network = 'bench';

export async function benchScale(options: ScaleOptions): Promise<ScaleReport> {
  const { sizes, progress } = options;
  return withStack({ ...options, hosts }, async (stack, machine, signal) => {
    const grower = await Grower.make(stack);
    const rows: ScaleRow[] = [];
    for (const size of sizes) {
      rows.push(await grower.growTo(size, progress, signal));
    }
    return { what: 'scale', machine, hosts, batchSize, labelBytes, rows };
  });
}

class Grower {
  private made = 0;
  private behind = 0;

  private constructor(
    private readonly stack: Stack,
    private readonly vni: number,
  ) {}

  static async make(stack: Stack): Promise<Grower> {
    const subnets = [{ cidr: '10.64.0.0/12' }];
    await stack.createNetwork({ name: network, subnets });
    const made = await stack.askUntilDone('GET', `/v1/networks/${network}`);
    const { vni } = made as { vni: number };
    return new Grower(stack, vni);
  }

  async growTo(
    endpoints: number,
    progress: (text: string) => void,
    signal: AbortSignal,
  ): Promise<ScaleRow> {
    const { stack } = this;
    this.behind = 0;
    const from = this.made;
    const startedAt = performance.now();
    const clock = await ProcessClock.of(stack.cluster);
    const before = clock.read();
    const filled = endpoints - afterRestarts;
    while (this.made < filled - alone) {
      signal.throwIfAborted();
      const size = Math.min(batchSize, filled - alone - this.made);
      const batch = Array.from({ length: size }, () => this.next());
      await this.attach(`:batch?wait=${waitMs}`, { endpoints: batch });
      if (this.made % (10 * batchSize) === 0) progress(`${this.made} endpoints attached`);
    }
    const batchedMs = (performance.now() - startedAt) / Math.max(1, this.made - from);
    const spent = Object.values(timesBetween(before, clock.read()));
    const batchedCpuMs = spent.reduce((sum, ms) => sum + ms, 0) / Math.max(1, this.made - from);
    const times: number[] = [];
    while (this.made < filled) {
      const one = performance.now();
      await this.attach(`?wait=${waitMs}`, this.next());
      times.push(performance.now() - one);
    }
    const aloneMs = spreadOf(times)?.median ?? 0;
    progress(
      `${endpoints} endpoints attached: ${batchedMs.toFixed(2)} ms each in batches (${batchedCpuMs.toFixed(2)} ms of a processor), ${aloneMs.toFixed(0)} ms alone`,
    );
    const { behind } = this;
    const { processes } = await stack.cluster.control.call('status', {});
    const memoryMib = Object.fromEntries(
      processes.map(({ name, proportionalKib }) => [name, Math.round(proportionalKib / 1_024)]),
    );
    progress(`memory in MiB: ${JSON.stringify(memoryMib)}`);
    const restarts = await restartTimes(stack, () => this.attach('?wait=0', this.next()), progress);
    const counts = await countEverywhere(stack, { network, vni: this.vni, placement });
    const { store, ...others } = counts;
    const agrees = store === this.made && Object.values(others).every((count) => count === store);
    progress(`counted: ${JSON.stringify(counts)}`);
    return {
      endpoints,
      onOneHost: Math.ceil(endpoints * mostOnOneHost),
      batchedMs,
      batchedCpuMs,
      aloneMs,
      behind,
      restarts,
      memoryMib,
      counts,
      agrees,
    };
  }

  private next(): object {
    const host = placement[this.made % placement.length];
    this.made += 1;
    return { host, name: `e${this.made}`, labels: { note: 'x'.repeat(labelBytes - 4) } };
  }

  private async attach(rest: string, body: object): Promise<void> {
    const path = `/v1/networks/${network}/endpoints${rest}`;
    const reply = await this.stack
      .askUntilDone('POST', path, body)
      .catch(unlessTaken('endpoint_name_taken'));
    this.behind += (reply as { behind: string[] } | undefined)?.behind.length ?? 0;
  }
}

export function sizesOf(text: string): number[] {
  const sizes = text.split(',').map((each) => Number(each.trim().replaceAll('_', '')));
  const isAscending = sizes.every(
    (size, at) => size - (sizes[at - 1] ?? 0) > alone + afterRestarts,
  );
  if (isAscending && sizes.every(Number.isInteger)) return sizes;
  const message = `Invalid sizes '${text}': expected ascending whole numbers, such as 1000,10000`;
  throw new SkeinError('invalid_request', message, { field: 'endpoints' });
}
