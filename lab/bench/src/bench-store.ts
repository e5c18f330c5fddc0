// Runs all measurements of the store. Each round measures Skein and its peer, in changing order, so that other load on the machine
// affects both. Runs as the first process in private namespaces.

import { join } from 'node:path';
import {
  callFigures,
  measureCalls,
  measureWatches,
  warmUp,
  watcherCounts,
  watchMeasures,
} from './calls';
import { EtcdApiPeer } from './etcd-api-peer';
import type { EtcdPrograms } from './etcd-clients';
import { EtcdPeer } from './etcd-peer';
import { type FigureRow, type Measure, rowsOf, type Sample } from './figure';
import {
  failoverMeasures,
  failoverSample,
  keysMeasures,
  killLeaders,
  measureKeys,
} from './loss-figures';
import { describeMachine, type Machine } from './machine';
import { electionMs, type Peer } from './peer';
import type { BenchPlan, Group } from './plan';
import { ofPairs } from './ratio';
import { SkeinPeer } from './skein-peer';
import type { Spread } from './spread';
import type { WorldSettings } from './world-settings';

export interface StoreTask {
  /** Null: measure only Skein. */
  readonly etcd: EtcdPrograms | null;
  /** Another clone, whose managers are the peer instead. The client is the same for both. */
  readonly build?: string | undefined;
  readonly plan: BenchPlan;
}

export interface StoreRow extends FigureRow {
  /** Skein through its etcd API, with the same client as etcd. Null if etcd was not measured. */
  readonly etcdApi: Spread | null;
  /** Its median relative to etcd's. */
  readonly etcdApiRatio: number | null;
}

export interface BenchReport {
  readonly what: 'store';
  readonly peer: 'etcd' | 'build' | null;
  readonly machine: Machine;
  readonly plan: BenchPlan;
  readonly rows: readonly StoreRow[];
  /** All measured values, by figure and by peer. */
  readonly samples: Readonly<Record<string, Readonly<Record<string, readonly Sample[]>>>>;
  readonly missed: number;
}

export class StoreBench {
  private readonly rows: StoreRow[] = [];
  private readonly samples: Record<string, Record<string, Sample[]>> = {};
  private running: Peer[] = [];

  constructor(
    private readonly settings: WorldSettings & StoreTask,
    private readonly progress: (text: string) => void,
  ) {}

  async run(): Promise<BenchReport> {
    const { dataDir, natsServer, etcd, build, plan } = this.settings;
    const machine = describeMachine({ folder: dataDir, natsServer, etcd: etcd?.server ?? null });
    if (this.has('puts', 'gets', 'transactions', 'watches')) await this.calls();
    if (this.has('failover')) {
      await this.failover('failover', electionMs.usual);
      await this.failover('failover-wide', electionMs.wide);
    }
    if (this.has('keys')) await this.keys();
    return {
      what: 'store',
      peer: build !== undefined ? 'build' : etcd === null ? null : 'etcd',
      machine,
      plan,
      rows: this.rows,
      samples: this.samples,
      missed: this.rows.filter(({ met }) => met === false).length,
    };
  }

  /** Stops all running peers and deletes their data. */
  async stop(): Promise<void> {
    await Promise.all(this.running.splice(0).map((peer) => peer.stop()));
  }

  private has(...wanted: readonly Group[]): boolean {
    return wanted.some((group) => this.settings.plan.only.includes(group));
  }

  private async calls(): Promise<void> {
    const { plan } = this.settings;
    const peers = await this.start(this.peers(undefined, true));
    for (const peer of peers) await warmUp(peer, plan.warmUpMs);
    for (const each of callFigures.filter(({ kind }) => this.has(kind))) {
      if (plan.figures?.includes(each.figure) === false) continue;
      await this.interleaved(each, each.measures, peers, (peer) => measureCalls(peer, each, plan));
    }
    for (const watchers of this.has('watches') ? watcherCounts : []) {
      const head = { figure: `watches-${watchers}`, title: `events to ${watchers} watchers` };
      await this.interleaved(head, watchMeasures, peers, (peer) =>
        measureWatches(peer, watchers, plan.deliveries),
      );
    }
    await this.stop();
  }

  /** Both sides have the same election timeout. */
  private async failover(figure: string, timeoutMs: number): Promise<void> {
    const head = { figure, title: `leader killed to next write, timeout ${timeoutMs} ms` };
    await this.oneByOne(head, failoverMeasures, timeoutMs, async (peer) => {
      const times = await killLeaders(peer, this.settings.plan.kills, (kill, ms) =>
        this.progress(`${head.title}, ${peer.name}: kill ${kill}, ${Math.round(ms)} ms`),
      );
      return failoverSample(times);
    });
  }

  private async keys(): Promise<void> {
    const { keys } = this.settings.plan;
    const head = { figure: 'keys', title: `${keys.toLocaleString('en')} keys` };
    await this.oneByOne(head, keysMeasures, undefined, (peer) => measureKeys(peer, keys));
  }

  /**
   * Without a timeout, each store has its default. If the peers run together, both ways to Skein
   * lead to the same managers.
   */
  private peers(timeoutMs?: number, isTogether = false): Peer[] {
    const { home, dataDir, natsServer, profileDir, etcd, build, plan } = this.settings;
    const common = { natsServer, electionMs: timeoutMs ?? electionMs.usual };
    const skein = (etcdApi: boolean): SkeinPeer => {
      const folder = join(dataDir, etcdApi ? 'skein-etcd-api' : 'skein');
      return new SkeinPeer({ ...common, home, profileDir, etcdApi, dataDir: folder });
    };
    if (build !== undefined) {
      const other = { name: 'build', home: build, dataDir: join(dataDir, 'build') } as const;
      return [skein(false), new SkeinPeer({ ...common, ...other })];
    }
    if (etcd === null) return [skein(false)];
    const ofEtcd = {
      etcd,
      dataDir: join(dataDir, 'etcd'),
      electionMs: timeoutMs ?? electionMs.wide,
    };
    if (!plan.withEtcdApi) return [skein(false), new EtcdPeer(ofEtcd)];
    const withApi = skein(true);
    return [
      isTogether ? withApi : skein(false),
      new EtcdApiPeer(withApi, etcd),
      new EtcdPeer(ofEtcd),
    ];
  }

  private async start(peers: readonly Peer[]): Promise<Peer[]> {
    for (const peer of peers) {
      this.progress(`starting ${peer.name}`);
      this.running.push(peer);
      await peer.start();
    }
    return this.running;
  }

  private async interleaved(
    head: { readonly figure: string; readonly title: string },
    measures: readonly Measure[],
    peers: readonly Peer[],
    measure: (peer: Peer) => Promise<Sample>,
  ): Promise<void> {
    for (let round = 1; round <= this.settings.plan.rounds; round += 1) {
      for (const peer of round % 2 === 0 ? peers.toReversed() : peers) {
        const sample = await measure(peer);
        this.keep(head.figure, peer.name, sample);
        this.progress(
          `${head.title}, round ${round}, ${peer.name}: ${numbersOf(sample, measures)}`,
        );
      }
    }
    this.conclude(head, measures);
  }

  /** Measures one peer after the other, each alone on the machine, when they would disturb each other. */
  private async oneByOne(
    head: { readonly figure: string; readonly title: string },
    measures: readonly Measure[],
    timeoutMs: number | undefined,
    measure: (peer: Peer) => Promise<Sample>,
  ): Promise<void> {
    for (const peer of this.peers(timeoutMs)) {
      await this.start([peer]);
      const sample = await measure(peer);
      this.keep(head.figure, peer.name, sample);
      this.progress(`${head.title}, ${peer.name}: ${numbersOf(sample, measures)}`);
      await this.stop();
    }
    this.conclude(head, measures);
  }

  private keep(figure: string, name: string, sample: Sample): void {
    const all = (this.samples[figure] ??= {});
    (all[name] ??= []).push(sample);
  }

  private conclude(
    head: { readonly figure: string; readonly title: string },
    measures: readonly Measure[],
  ): void {
    const samples = this.samples[head.figure] ?? {};
    const { skein = [], etcd = [], build, 'skein-etcd-api': api = [] } = samples;
    const throughApi = rowsOf(head, measures, { skein: api, peer: etcd });
    // The goals are ratios to etcd.
    const withoutGoals = measures.map(({ name, unit }) => ({ name, unit }));
    const compared =
      build === undefined
        ? rowsOf(head, measures, { skein, peer: etcd })
        : rowsOf(head, withoutGoals, { skein, peer: build }, ofPairs);
    const rows = compared.map((row, at) => ({
      ...row,
      etcdApi: throughApi[at]?.skein ?? null,
      etcdApiRatio: throughApi[at]?.ratio ?? null,
    }));
    this.rows.push(...rows);
  }
}

function numbersOf(sample: Sample, measures: readonly Measure[]): string {
  return measures
    .map(({ name, unit }) => `${name} ${(sample[name] ?? 0).toLocaleString('en')} ${unit}`)
    .join(', ');
}
