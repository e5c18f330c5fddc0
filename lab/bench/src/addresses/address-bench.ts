// Measures the figures of `bench addresses` on clusters with one kind of store, and the processor time of each process.

import { setTimeout as delay } from 'node:timers/promises';
import { limits } from '@skein/contracts';
import { Stack } from '@skein/harness';
import { Messenger, readCredentials } from '@skein/messaging';
import type { Sample } from '../figure';
import { type BenchStackOptions, stackOptions } from '../stack/bench-stack';
import { addTimes, type ProcessTimes, timesOf } from '../stack/process-times';
import { addressLoad, attachLoad, detachLoad, type LoadResult } from './attach-load';

export interface AddressPlan {
  readonly rounds: number;
  readonly warmUpMs: number;
  readonly durationMs: number;
  /** Names of groups or of single figures. */
  readonly only: readonly string[];
}

export interface Measurement {
  readonly figure: string;
  readonly title: string;
  /** Creates what the measurement needs; not measured. */
  readonly prepare?: (bench: AddressBench) => Promise<unknown>;
  readonly run: (bench: AddressBench) => Promise<LoadResult>;
}

/** Processor time in microseconds by process, for one attach, detach or address, or for one idle second. */
export interface CostRow {
  readonly figure: string;
  readonly title: string;
  readonly us: Readonly<Record<string, number>>;
  readonly totalUs: number;
}

/** `ms` is the time of `count` operations. */
export function costRow(figure: string, title: string, ms: ProcessTimes, count: number): CostRow {
  const each = (value: number): number => (count === 0 ? 0 : (value * 1_000) / count);
  const us = Object.fromEntries(Object.entries(ms).map(([name, value]) => [name, each(value)]));
  return { figure, title, us, totalUs: each(Object.values(ms).reduce((a, b) => a + b, 0)) };
}

interface Stage {
  readonly stack: Stack;
  readonly messenger: Messenger;
}

interface NetworkCounts {
  plain: number;
  large: number;
}

export const hosts = ['h1', 'h2', 'h3'];
const idleMs = 2_000;
/** Large networks have ranges for this many. */
const maxNetworks = 32;

export class AddressBench {
  failures = 0;
  private readonly samples = new Map<string, Sample[]>();
  private readonly times = new Map<string, { made: number; ms: ProcessTimes }>();
  private readonly made: { network: string; id: string }[] = [];
  private attached = { total: 0, inRound: 0 };
  private networks: NetworkCounts = { plain: 0, large: 0 };
  private idleCost: CostRow | undefined;
  private stage: Stage | undefined;

  constructor(
    private readonly plan: AddressPlan,
    private readonly options: Omit<BenchStackOptions, 'hosts'>,
  ) {}

  private get stack(): Stack {
    return this.current.stack;
  }

  private get current(): Stage {
    if (this.stage === undefined) throw new Error('no cluster is running');
    return this.stage;
  }

  /** Whether the cluster may be too full for another round, which can be twice as fast as the last. */
  get isFull(): boolean {
    const { total, inRound } = this.attached;
    const isAtLimit = total + 2 * inRound > hosts.length * limits.endpointsOfHost;
    return isAtLimit || this.networks.plain + this.networks.large >= maxNetworks;
  }

  /** Runs `measure` in a new cluster, since all agents keep checking the endpoints of earlier figures. */
  async inNewCluster(signal: AbortSignal, measure: () => Promise<void>): Promise<void> {
    this.made.length = 0;
    this.attached = { total: 0, inRound: 0 };
    this.networks = { plain: 0, large: 0 };
    const stack = await Stack.start(stackOptions({ ...this.options, hosts: hosts.length }, signal));
    try {
      const messenger = await peopleMessenger(stack);
      try {
        this.stage = { stack, messenger };
        this.idleCost ??= await this.idle();
        await measure();
      } finally {
        await messenger.drain();
      }
    } finally {
      await stack.stop();
    }
  }

  samplesOf({ figure }: Measurement): readonly Sample[] {
    return this.samples.get(figure) ?? [];
  }

  costs(figures: readonly Measurement[]): CostRow[] {
    const idle = this.idleCost === undefined ? [] : [this.idleCost];
    return [...idle, ...figures.map((figure) => this.cost(figure))];
  }

  async attach(callers: number, keyed: boolean, size?: number): Promise<LoadResult> {
    const network = await this.network();
    const onMade = (id: string): void => {
      this.made.push({ network, id });
      this.attached.total += 1;
      this.attached.inRound += 1;
    };
    return attachLoad(this.stack, { ...this.plan, network, hosts, callers, keyed, size, onMade });
  }

  /** Detaches what was attached before. */
  detach(callers: number): Promise<LoadResult> {
    return detachLoad(this.stack, { ...this.plan, callers, endpoints: this.made.splice(0) });
  }

  /** One network handles its batches one after the other; two networks work in parallel. */
  async addresses(count: 1 | 2): Promise<LoadResult> {
    const networks = [await this.network('large')];
    if (count === 2) networks.push(await this.network('large'));
    const load = { ...this.plan, networks, host: 'h1', callers: 8 * count, size: 256 };
    return addressLoad(this.current.messenger, load);
  }

  /** Cost of a second without requests: heartbeats, gossip, probes and checks for drift. */
  private async idle(): Promise<CostRow> {
    const { times } = await timesOf(this.stack.cluster, () => delay(idleMs));
    return costRow('idle, a second', 'one second without requests', times, idleMs / 1_000);
  }

  /**
   * Creates a network with one endpoint on each host, so that a network in use is measured. A large one has 2^18 addresses, others 2^16.
   */
  private async network(size: keyof NetworkCounts = 'plain'): Promise<string> {
    this.networks[size] += 1;
    const number = this.networks[size];
    const name = `bench-${size}-${number}`;
    const cidr = size === 'plain' ? `10.${63 + number}.0.0/16` : `10.${124 + 4 * number}.0.0/14`;
    const subnets = [{ cidr }];
    await this.stack.ask('POST', '/v1/networks', { name, subnets });
    const endpoints = hosts.map((host) => ({ host }));
    await this.stack.ask('POST', `/v1/networks/${name}/endpoints:batch`, { endpoints });
    return name;
  }

  async measureRound(figure: Measurement, round: number): Promise<void> {
    this.attached.inRound = 0;
    await figure.prepare?.(this);
    const { result, times } = await timesOf(this.stack.cluster, () => figure.run(this));
    const sample = {
      rate: result.ratePerSecond,
      p50: result.p50Us / 1_000,
      p99: result.p99Us / 1_000,
      behind: result.behind,
    };
    this.failures += result.failures;
    this.samples.set(figure.figure, [...this.samplesOf(figure), sample]);
    const { made = 0, ms = {} } = this.times.get(figure.figure) ?? {};
    this.times.set(figure.figure, { made: made + result.made, ms: addTimes(ms, times) });
    const numbers = `${Math.round(sample.rate)}/s, p50 ${sample.p50} ms, p99 ${sample.p99} ms`;
    const faults = [...result.faults].map(([code, times]) => `${code} ${times}`).join(', ');
    const failed = `${result.failures} failed${faults === '' ? '' : ` (${faults})`}`;
    const trouble = `${failed}, ${result.behind} behind`;
    this.options.progress(`${figure.title}, round ${round}: ${numbers}, ${trouble}`);
  }

  private cost({ figure, title }: Measurement): CostRow {
    const { made, ms } = this.times.get(figure) ?? { made: 0, ms: {} };
    return costRow(figure, title, ms, made);
  }
}

async function peopleMessenger(stack: Stack): Promise<Messenger> {
  const { natsUrl, natsCreds } = stack.cluster.record;
  const credentials = readCredentials(natsCreds);
  return Messenger.connect({ servers: [natsUrl], name: 'bench', credentials });
}
