// A whole Skein cluster for a benchmark, like one of `skein up`: three managers, the services, and hosts with real agents, in private
// namespaces that disappear with the benchmark.

import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError, type ErrorCode } from '@skein/contracts';
import { HttpClient } from '@skein/harness';
import { LocalCluster } from '@skein/local-cluster';
import { interruptible, machineOf, type BenchRun } from '../bench-run';
import type { Machine } from '../machine';
import { ProcessClock, timesBetween, type ProcessTimes } from './process-times';

export interface BenchStackOptions extends BenchRun {
  readonly hosts: number;
  /** Each host gets a Docker engine. */
  readonly engines?: boolean | undefined;
  /** Timing of the agents' gossip; default that of a local cluster. */
  readonly gossipPreset?: 'lan' | 'local' | undefined;
  /** Runs on three members of etcd instead of Skein's managers. */
  readonly store?: 'etcd' | undefined;
  /** Restarts processes that have ended or were killed. */
  readonly restart?: boolean | undefined;
}

/** Temporary errors that a busy machine causes. */
const passing: ReadonlySet<ErrorCode> = new Set(['unknown_outcome', 'host_not_up']);

export class BenchStack {
  private constructor(
    readonly cluster: LocalCluster,
    readonly clock: ProcessClock,
  ) {}

  static async start(options: BenchStackOptions, signal: AbortSignal): Promise<BenchStack> {
    const { home, path, hosts, store, progress, profileDir } = options;
    const { gossipPreset, engines, restart } = options;
    const cluster = await LocalCluster.startPassing({
      home,
      path,
      hosts,
      store,
      progress: (step) => progress(`starting: ${step}`),
      signal,
      ...(profileDir === undefined ? {} : { profileDir }),
      ...(gossipPreset === undefined ? {} : { gossipPreset }),
      ...(engines === undefined ? {} : { engines }),
      ...(restart === undefined ? {} : { restart }),
    });
    const clock = await ProcessClock.of(cluster);
    return new BenchStack(cluster, clock);
  }

  connections(count: number): Promise<HttpClient[]> {
    const { url, token } = this.cluster;
    return Promise.all(Array.from({ length: count }, () => HttpClient.open(url, token)));
  }

  /** Sends one request on a new connection; throws the error of a failed one. */
  async ask(method: string, path: string, body?: unknown): Promise<unknown> {
    const [client] = (await this.connections(1)) as [HttpClient];
    try {
      return answerOf(await client.request(method, path, body));
    } finally {
      client.close();
    }
  }

  /** Repeats the request while services are unavailable or its outcome is unknown. The request must be safe to repeat. */
  async askUntilDone(method: string, path: string, body?: unknown): Promise<unknown> {
    for (;;) {
      try {
        return await this.ask(method, path, body);
      } catch (thrown) {
        const { code, retryable } = SkeinError.from(thrown);
        if (!retryable && !passing.has(code) && thrown instanceof SkeinError) throw thrown;
        await delay(50);
      }
    }
  }

  async createNetwork(spec: object): Promise<void> {
    await this.askUntilDone('POST', '/v1/networks', spec).catch(unlessTaken('network_name_taken'));
  }

  async timesOf<Result>(
    action: () => Promise<Result>,
  ): Promise<{ result: Result; times: ProcessTimes }> {
    const before = this.clock.read();
    const result = await action();
    return { result, times: timesBetween(before, this.clock.read()) };
  }

  stop(): Promise<void> {
    return this.cluster.stop();
  }
}

/** Measures on a new cluster, and removes it afterwards or when the run is interrupted. */
export function withStack<Report>(
  options: BenchStackOptions,
  measure: (stack: BenchStack, machine: Machine, signal: AbortSignal) => Promise<Report>,
): Promise<Report> {
  return interruptible(async (signal) => {
    const machine = machineOf(options);
    const stack = await BenchStack.start(options, signal);
    return measure(stack, machine, signal).finally(() => stack.stop());
  });
}

/** Names are unique here, so a taken name belongs to an earlier request whose answer was lost. */
export function unlessTaken(code: ErrorCode): (thrown: unknown) => undefined {
  return (thrown) => {
    if (SkeinError.from(thrown).code !== code) throw thrown;
  };
}

export function answerOf({ status, body }: { status: number; body: string }): unknown {
  const parsed: unknown = body === '' ? undefined : JSON.parse(body);
  if (status < 400) return parsed;
  throw SkeinError.fromBody(parsed);
}
