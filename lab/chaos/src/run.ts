// A complete run: starts a cluster with clients and a prober, injects faults for the given time, then waits for recovery and runs the final
// checks. The cluster is removed however the run ends.

import { setTimeout as delay } from 'node:timers/promises';
import { Stack } from '@skein/harness';
import { Random } from '@skein/simulation';
import { finalProofs } from './audit';
import { Client } from './client';
import { nowMs } from './clock';
import { Cuts } from './cuts';
import { nextHostFault, nextSteeringFault, type Fault } from './fault';
import { HostWatch } from './host-watch';
import { FaultInjector } from './fault-injector';
import { Ledger } from './ledger';
import { Leftovers } from './leftovers';
import { LossChecker } from './loss';
import { managerIds, networks, plannedSize } from './plan';
import { Prober, proberCommand } from './prober';
import { proof, sortedCounts, type ChaosReport, type Proof } from './report';
import { Sandboxes } from './sandboxes';
import { FaultHistory } from './fault-history';

export interface ChaosOptions {
  readonly home: string;
  readonly path: string;
  readonly seconds: number;
  /** Ends the faults before `seconds`, once there were this many, and this many successful attaches. */
  readonly enough?: { readonly faults: number; readonly attaches: number };
  readonly seed: number;
  /** Absent: Skein's own managers. */
  readonly store?: 'etcd' | undefined;
  /** Called at each step of the run. */
  readonly step: (text: string) => void;
  /** Called for each injected fault. */
  readonly fault: (text: string) => void;
  /** Called regularly with the progress and the results so far. */
  readonly at: (done: number, total: number, detail: string) => void;
  /** Called before the cluster is stopped and its data is removed. */
  readonly beforeStop?: (dataDir: string) => void;
  /** Aborts the run: it rejects with the signal's reason and leaves nothing behind. */
  readonly signal: AbortSignal;
}

const clientIds = ['ann', 'ben', 'cyd', 'dan'];

export function runChaos(options: ChaosOptions): Promise<ChaosReport> {
  return inWorld(options, (world, abort) => new Run(options, world, abort).execute());
}

/** Gives the work a cluster, and adds to its report that nothing is left of that. */
export async function inWorld<Report extends Pick<ChaosReport, 'passed' | 'proofs'>>(
  options: ChaosOptions & { readonly size?: typeof plannedSize },
  work: (world: Stack, abort: (reason: Error) => void) => Promise<Report>,
): Promise<Report> {
  const { home, path, store, size = plannedSize, step } = options;
  const leftovers = new Leftovers();
  const aborting = new AbortController();
  const signal = AbortSignal.any([options.signal, aborting.signal]);
  const world = await Stack.start({ home, path, store, ...size, signal, progress: step });
  leftovers.entered(world.cluster.record.supervisor.pid, world.dataDir);
  let report: Report;
  let left: string[];
  try {
    const run = work(world, (reason) => aborting.abort(reason));
    report = await Promise.race([run, aborted(signal)]);
  } finally {
    // Aborts all requests that are still open.
    aborting.abort(new Error('the run is over'));
    options.beforeStop?.(world.dataDir);
    await world.stop();
    left = leftovers.finish();
  }
  const last = proof(
    'the run leaves nothing on the machine',
    'processes, namespaces, links, mounts',
    left,
  );
  return { ...report, passed: report.passed && last.held, proofs: [...report.proofs, last] };
}

function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    if (signal.aborted) reject(signal.reason as Error);
    signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
  });
}

class Run {
  readonly #faultHistory: FaultHistory;
  readonly #ledger: Ledger;
  readonly #begunAt = nowMs();
  readonly #loss: LossChecker;
  readonly #watch: HostWatch;
  readonly #prober: Prober;
  readonly #sandboxes: Sandboxes;
  #injected = 0;

  constructor(
    private readonly options: ChaosOptions,
    private readonly world: Stack,
    abort: (reason: Error) => void,
  ) {
    this.#faultHistory = new FaultHistory(managerIds.map((id) => world.memberProcess(id)));
    this.#ledger = new Ledger(this.#faultHistory);
    this.#loss = new LossChecker(this.#ledger, this.#faultHistory, this.#begunAt);
    this.#watch = new HostWatch(world.rest, this.#faultHistory, this.#ledger);
    const child = world.places.startCommand(proberCommand);
    child.once('exit', () => abort(new Error('the prober has ended')));
    this.#prober = new Prober(child, {
      onProbes: (probes) => this.#loss.take(probes),
      onImpostor: (impostor) => this.#loss.impostor(impostor),
    });
    this.#sandboxes = new Sandboxes(world, this.#prober);
  }

  async execute(): Promise<ChaosReport> {
    const { step, seed, seconds } = this.options;
    step('creating networks and sandboxes');
    for (const each of networks) await this.#create(each);
    await this.#sandboxes.open();
    const cuts = await Cuts.prepare(this.world);
    if (cuts === null) step('nft is not installed: there will be no network cuts');
    const injector = this.#injector(cuts);
    const clients = this.#clients();
    const watching = this.#watch.run();
    const working = Promise.all(clients.map((client) => client.run()));
    // Awaited below, unless the run ends earlier.
    for (const each of [watching, working]) each.catch(() => undefined);
    await delay(2_000);
    const from = nowMs();
    await this.#injectFaults(injector);
    const to = nowMs();
    step('ending all faults');
    await injector.endFaults();
    await delay(1_000);
    for (const client of clients) client.stop();
    await working;
    const { world } = this;
    const proofs = await finalProofs({
      world,
      ledger: this.#ledger,
      loss: this.#loss,
      prober: this.#prober,
      clients,
      step,
    });
    this.#watch.stop();
    await watching;
    return this.#report({ proofs, injector, from, to, seed, seconds });
  }

  async #create({ name, onHostLoss, subnets }: (typeof networks)[number]): Promise<void> {
    const body = { name, onHostLoss, subnets };
    const asked = { method: 'POST', path: '/v1/networks', body, key: `network-${name}` } as const;
    const { status, code } = await this.world.rest.ask(asked);
    if (status !== 201) throw new Error(`network ${name}: ${status} ${code}`);
  }

  #injector(cuts: Cuts | null): FaultInjector {
    return new FaultInjector({
      world: this.world,
      faultHistory: this.#faultHistory,
      ledger: this.#ledger,
      watch: this.#watch,
      sandboxes: this.#sandboxes,
      cuts,
      random: new Random(this.options.seed + 1_000_003),
      report: (what) => {
        this.#injected += 1;
        this.options.fault(`${seconds(nowMs() - this.#begunAt)} ${what}`);
      },
    });
  }

  #clients(): Client[] {
    const { seed } = this.options;
    return clientIds.map(
      (id, index) =>
        new Client({
          rest: this.world.rest,
          ledger: this.#ledger,
          random: new Random(seed * 100 + index),
          prober: this.#prober,
          sandboxes: this.#sandboxes,
          id,
        }),
    );
  }

  /** Runs two sequences of faults at the same time. */
  async #injectFaults(injector: FaultInjector): Promise<void> {
    const { seed, at, enough } = this.options;
    const attached = (): number => this.#ledger.outcomes.get('attach ok') ?? 0;
    const isEnough = (): boolean =>
      enough !== undefined && this.#injected >= enough.faults && attached() >= enough.attaches;
    const total = this.options.seconds * 1_000;
    const from = nowMs();
    const sequence = async (random: Random, next: (random: Random) => Fault): Promise<void> => {
      while (nowMs() - from < total && !isEnough()) {
        await injector.inject(next(random));
        await delay(random.between(100, 2_000));
      }
    };
    const ticking = setInterval(() => {
      this.#loss.check(nowMs());
      const progress = `${this.#injected} faults, ${attached()} attached, ${this.#loss.losses.length} pings lost`;
      at(Math.min(nowMs() - from, total), total, progress);
    }, 500);
    try {
      await Promise.all([
        sequence(new Random(seed), nextSteeringFault),
        sequence(new Random(seed + 7), nextHostFault),
      ]);
    } finally {
      clearInterval(ticking);
    }
  }

  #report(end: {
    proofs: readonly Proof[];
    injector: FaultInjector;
    from: number;
    to: number;
    seed: number;
    seconds: number;
  }): ChaosReport {
    const { proofs, injector, from, to, seed, seconds } = end;
    const repairTimes = injector.repairTimesMs;
    return {
      passed: proofs.every(({ held }) => held),
      seed,
      seconds,
      faults: sortedCounts(injector.counts),
      outcomes: sortedCounts(this.#ledger.outcomes),
      figures: {
        faults: this.#injected,
        longestWithoutAttachMs: longest(this.#silences(from, to, (a, b) => b - a)),
        longestWithoutAttachWithQuorumMs: longest(
          this.#silences(from, to, (a, b) => this.#faultHistory.withQuorumMs(a, b)),
        ),
        longestWithoutAttachThoughAllUpMs: longest(
          this.#silences(from, to, (a, b) => this.#faultHistory.couldWorkMs(a, b)),
        ),
        hostsCommittedDown: this.#watch.downs,
        repairsTold: this.#watch.repairs,
        slowestRepairOfDeletedRowsMs: longest(repairTimes),
        strayAnswers: this.#loss.strayAnswers,
      },
      silence: this.#longestSilence(from, to),
      pings: Object.fromEntries(this.#loss.classes),
      proofs,
    };
  }

  #longestSilence(from: number, to: number): ChaosReport['silence'] {
    const couldWork = (a: number, b: number) => this.#faultHistory.couldWorkMs(a, b);
    const ms = this.#silences(from, to, couldWork);
    const marks = this.#marks(from, to);
    const at = ms.indexOf(longest(ms));
    const [start, end] = [marks[at] ?? from, marks[at + 1] ?? to];
    const outcomes = new Map<string, number>();
    for (const one of this.#ledger.outcomeLog) {
      if (one.at < start || one.at >= end) continue;
      const what = one.of === undefined ? one.what : `${one.what} on ${one.of}`;
      outcomes.set(what, (outcomes.get(what) ?? 0) + 1);
    }
    return { fromMs: Math.round(start - from), ms: longest(ms), told: sortedCounts(outcomes) };
  }

  /** Times between one successful attach and the next, calculated by `measure`. */
  #silences(from: number, to: number, measure: (a: number, b: number) => number): number[] {
    const marks = this.#marks(from, to);
    return marks.slice(1).map((at, index) => measure(marks[index] as number, at));
  }

  #marks(from: number, to: number): number[] {
    const times = this.#ledger.attachedAt
      .filter((at) => at >= from && at <= to)
      .sort((a, b) => a - b);
    return [from, ...times, to];
  }
}

const longest = (times: readonly number[]): number => Math.max(0, ...times);
const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`.padStart(7);
