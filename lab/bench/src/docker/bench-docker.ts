// `bench docker`: measures how long users wait for Docker commands with Skein, and in the same run with Swarm on the same engines. Docker's
// own bridge shows the limit. Each round measures all of them once.

import { DockerStack } from '@skein/harness';
import { interruptible, machineOf, type BenchRun } from '../bench-run';
import type { Measure, Sample } from '../figure';
import { limitRows, type LimitRow } from '../limit-rows';
import type { Machine } from '../machine';
import { ofPairs, type Ratio } from '../ratio';
import { stackOptions } from '../stack/bench-stack';
import { ConnectBench, connectMeasures, worstMeasures, type ConnectKind } from './connect-figures';
import { startMeasures, timeStart, type StartKind } from './container-starts';
import { manyMeasures, runMany } from './many-containers';
import { localBridge, outboundOverlay, type Overlay, skeinOverlay, swarmOverlay } from './overlay';

/** The default groups. `quiet` is not included, since it takes a minute per round. */
export const dockerGroups = ['warm', 'cold', 'lone', 'start', 'restart', 'many'] as const;
export const allDockerGroups = [...dockerGroups, 'quiet'] as const;
type DockerGroup = (typeof allDockerGroups)[number];

export interface DockerBenchOptions extends BenchRun {
  readonly rounds: number;
  /** Number of containers that are started. */
  readonly containers: number;
  readonly only: readonly DockerGroup[];
  readonly withSwarm: boolean;
}

export interface DockerReport {
  readonly what: 'docker';
  readonly peer: 'swarm' | null;
  readonly machine: Machine;
  readonly engine: string;
  readonly rounds: number;
  readonly containers: number;
  readonly rows: readonly LimitRow[];
  readonly missed: number;
  /** A warm connect relative to one to Docker's own bridge, which involves no other host, in the same round; null: not measured. */
  readonly ofBridge: Ratio | null;
}

type Samples = Record<string, Sample[]>;

export async function benchDocker(options: DockerBenchOptions): Promise<DockerReport> {
  const { home, path, rounds, containers, only, withSwarm, progress } = options;
  return interruptible(async (signal) => {
    const machine = machineOf(options);
    const stack = await DockerStack.start(path, stackOptions({ home, path, progress }, signal));
    try {
      const overlays = [await skeinOverlay(stack), await localBridge(stack)];
      if (withSwarm) {
        progress('starting: Swarm on the same engines');
        overlays.push(await swarmOverlay(stack));
      }
      const bench = new DockerBench(stack, overlays, options, signal);
      const rows: LimitRow[] = [];
      for (const group of only) rows.push(...(await bench.run(group)));
      return {
        what: 'docker',
        peer: withSwarm ? 'swarm' : null,
        machine,
        engine: await stack.engines.h1.run('version', '-f', '{{.Server.Version}}'),
        rounds,
        containers,
        rows,
        missed: rows.filter(({ met }) => met === false).length,
        ofBridge: bench.ofBridge,
      };
    } finally {
      await stack.stop();
    }
  });
}

class DockerBench {
  ofBridge: Ratio | null = null;
  #startOverlays: Overlay[] | undefined;

  constructor(
    private readonly stack: DockerStack,
    private readonly overlays: readonly Overlay[],
    private readonly options: DockerBenchOptions,
    private readonly signal: AbortSignal,
  ) {}

  run(group: DockerGroup): Promise<LimitRow[]> {
    switch (group) {
      case 'warm':
        return this.#connects('warm', 'connect, network on the host already', 80);
      case 'cold':
        return this.#connects('cold', 'connect, first of the host', 200);
      case 'lone':
        return this.#connects('lone', 'connect, container without another network', null);
      case 'quiet':
        return this.#connects('quiet', 'connect, after a minute without one', null);
      case 'start':
      case 'restart':
        return this.#starts(group);
      case 'many':
        return this.#many();
    }
  }

  async #connects(kind: ConnectKind, title: string, goalMs: number | null): Promise<LimitRow[]> {
    const bench = new ConnectBench(this.stack);
    // A bridge exists on the host as soon as it was created, so it has no cold case.
    const overlays = this.overlays.filter((each) => kind !== 'cold' || each.crossesHosts);
    for (const overlay of overlays) await bench.prepare(overlay, kind);
    const samples: Samples = {};
    const measures = connectMeasures(goalMs);
    for (let round = 1; round <= this.options.rounds; round += 1) {
      this.signal.throwIfAborted();
      await bench.round((name, sample) => {
        (samples[name] ??= []).push(sample);
        this.#print(`${title}, round ${round}, ${name}`, sample, measures);
      }, this.signal);
    }
    const connects = (name: Overlay['name']) =>
      (samples[name] ?? []).map((sample) => sample['connect']);
    if (kind === 'warm') this.ofBridge = ofPairs(connects('skein'), connects("docker's bridge"));
    const head = { figure: kind, title };
    const [, first] = measures as readonly [Measure, Measure];
    const [worst] = worstMeasures as readonly [Measure];
    const worsts = Object.fromEntries(
      Object.entries(samples).map(([name, each]) => {
        const values = each.map((sample) => sample[first.name] ?? 0);
        return [name, [{ [worst.name]: Math.max(...values) }]];
      }),
    );
    return [
      ...limitRows(head, measures, samples, 'swarm'),
      ...limitRows(head, worstMeasures, worsts, 'swarm'),
    ];
  }

  /** Each network has a container on the host already, since a bridge exists as soon as it was created. */
  async #prepareStarts(): Promise<Overlay[]> {
    const others = this.overlays.filter(({ name }) => name !== 'skein');
    const overlays = [await outboundOverlay(this.stack), ...others];
    for (const { network } of overlays) {
      await this.stack.container('h1', `${network}-first`, '--network', network);
    }
    return overlays;
  }

  async #starts(kind: StartKind): Promise<LimitRow[]> {
    const title = 'container on an outbound network';
    const overlays = (this.#startOverlays ??= await this.#prepareStarts());
    const [startMeasure, relativeStartMeasure] = startMeasures(kind);
    const samples: Samples = {};
    const relative: Sample[] = [];
    for (let round = 1; round <= this.options.rounds; round += 1) {
      this.signal.throwIfAborted();
      for (const { name, network } of round % 2 === 0 ? overlays.toReversed() : overlays) {
        const sample = await timeStart(this.stack, network, kind);
        (samples[name] ??= []).push(sample);
        this.#print(`${title}, round ${round}, ${name}`, sample, [startMeasure]);
      }
      const last = (name: Overlay['name']): number => samples[name]?.at(-1)?.[kind] ?? NaN;
      relative.push({
        [relativeStartMeasure.name]: (100 * last('skein')) / last("docker's bridge"),
      });
    }
    const head = { figure: kind, title };
    return [
      ...limitRows(head, [startMeasure], samples, 'swarm'),
      ...limitRows(head, [relativeStartMeasure], { skein: relative }, 'swarm'),
    ];
  }

  async #many(): Promise<LimitRow[]> {
    const { containers } = this.options;
    const title = `${containers} containers on three hosts`;
    const samples: Samples = {};
    for (const overlay of this.overlays) {
      this.signal.throwIfAborted();
      const sample = await runMany(this.stack, overlay, containers);
      (samples[overlay.name] ??= []).push(sample);
      this.#print(`${title}, ${overlay.name}`, sample, manyMeasures);
    }
    return limitRows({ figure: 'many', title }, manyMeasures, samples, 'swarm');
  }

  #print(what: string, sample: Sample, measures: readonly Measure[]): void {
    const said = measures
      .filter(({ name }) => sample[name] !== undefined)
      .map(({ name, unit }) => `${name} ${(sample[name] ?? 0).toPrecision(4)} ${unit}`);
    this.options.progress(`${what}: ${said.join(', ')}`);
  }
}
