// `bench dataplane`: measures traffic between two hosts over Skein, and in the same run over Swarm's overlay on the same hosts. Bare veth
// and Docker's local bridge show the upper limits. Its steps show what each layer between bare veth and Skein costs.

import { DockerStack, type Places, Stack } from '@skein/harness';
import { seededRandom } from '@skein/swim';
import { answered, demandRoot, interruptible, machineOf, type BenchRun } from '../bench-run';
import type { Sample } from '../figure';
import { limitRows, spreadIn, type LimitRow } from '../limit-rows';
import type { Machine } from '../machine';
import { ofPairs } from '../ratio';
import type { Spread } from '../spread';
import { stackOptions } from '../stack/bench-stack';
import { tuneUnderlay } from './big-tcp';
import { buildEncryptedWays, handMade, type EncryptedWays } from './encrypted';
import { cpu, encryptedMeasure, figures, type Figure } from './figures';
import { ownProcessors } from './processors';
import { steps } from './steps';
import { transfer, type Way } from './transfer';
import { inAnyOrder, runOrderOf } from './run-order';
import { buildDockerWays, buildSkeinWays, type NamedWay } from './ways';

export interface DataplaneOptions extends BenchRun {
  readonly rounds: number;
  /** Duration of one transfer. */
  readonly seconds: number;
  /** Names of figures, `encrypted` or `steps`. */
  readonly only: readonly string[];
  /** Starts Docker engines on the hosts, to measure Swarm's overlay, Docker's bridge, and Skein between Docker containers. */
  readonly withSwarm: boolean;
}

export interface StepRow {
  readonly step: string;
  readonly title: string;
  readonly throughput: Spread | null;
  readonly processorTime: Spread | null;
  /** Throughput relative to bare veth, and to the previous step, from measurements of the same round. */
  readonly ofVeth: number | null;
  readonly ofPrevious: number | null;
}

export interface DataplaneReport {
  readonly what: 'dataplane';
  readonly peer: 'swarm' | null;
  readonly machine: Machine;
  readonly rounds: number;
  readonly seconds: number;
  /** The processors of client and server; null: not pinned. */
  readonly processors: readonly [number, number] | null;
  readonly rows: readonly LimitRow[];
  readonly steps: readonly StepRow[];
  /** Why the figures with BIG TCP are missing; null if they are not. */
  readonly withoutBigTcp: string | null;
  /** Compared with a hand-made VXLAN over the same WireGuard. A text: why it is missing. Null: it was not asked for. */
  readonly encrypted: LimitRow | string | null;
  readonly missed: number;
}

/** Fixed, so that each run measures in the same order. */
const orderSeed = 1;

export const dataplaneGroups = [...figures.map(({ figure }) => figure), 'encrypted', 'steps'];

export async function benchDataplane(options: DataplaneOptions): Promise<DataplaneReport> {
  const { home, path, withSwarm, profileDir, progress } = options;
  demandRoot('dataplane');
  return interruptible(async (signal) => {
    const machine = machineOf(options);
    const shared = { home, path, profileDir, progress };
    const engines = withSwarm ? await DockerStack.start(path, stackOptions(shared, signal)) : null;
    const stack =
      engines?.stack ?? (await Stack.start(stackOptions({ ...shared, hosts: 2 }, signal)));
    try {
      const { places } = stack;
      const ways: NamedWay[] = await buildSkeinWays(stack, engines);
      if (engines !== null) ways.push(...(await buildDockerWays(engines, progress)));
      await places.script(steps.flatMap(({ build }) => build));
      for (const { way } of [...ways, ...steps]) await answered(places, way);
      const bench = new DataplaneBench(places, ways, options, signal);
      const own = ways.filter(({ name }) => name.startsWith('skein'));
      const ends = own.flatMap(({ way }) => [way.client, way.server]);
      return await bench.run(machine, {
        encrypt: () => buildEncryptedWays(stack, places),
        tune: () => tuneUnderlay(stack, places, ends),
      });
    } finally {
      await stack.stop();
    }
  });
}

/** They change the cluster, so they wait for the figures before them. A text is the reason why one is impossible. */
interface Preparations {
  readonly encrypt: () => Promise<EncryptedWays | string>;
  /** The underlay, for BIG TCP. */
  readonly tune: () => Promise<string | null>;
}

class DataplaneBench {
  readonly #samples = new Map<string, Sample[]>();
  readonly #random = seededRandom(orderSeed);

  constructor(
    private readonly places: Places,
    private readonly ways: readonly NamedWay[],
    private readonly options: DataplaneOptions,
    private readonly signal: AbortSignal,
  ) {}

  async run(machine: Machine, { encrypt, tune }: Preparations): Promise<DataplaneReport> {
    const { rounds, seconds, withSwarm } = this.options;
    const big = this.#wanted().filter(({ needsBigTcp }) => needsBigTcp);
    const plain = this.#wanted().filter(({ needsBigTcp }) => !needsBigTcp);
    for (let round = 1; round <= rounds; round += 1) {
      for (const figure of plain) await this.#oneFigure(figure, round);
      if (this.options.only.includes('steps')) await this.#allSteps(round);
    }
    const encrypted = this.options.only.includes('encrypted')
      ? await this.#encrypted(await encrypt())
      : null;
    const withoutBigTcp = big.length === 0 ? null : await tune();
    for (let round = 1; round <= rounds && withoutBigTcp === null; round += 1) {
      for (const figure of big) await this.#oneFigure(figure, round);
    }
    const rows = this.#wanted().flatMap((figure) => this.#rowsOf(figure));
    return {
      what: 'dataplane',
      peer: withSwarm ? 'swarm' : null,
      machine,
      rounds,
      seconds,
      processors: ownProcessors(),
      rows,
      steps: this.options.only.includes('steps') ? this.#stepRows() : [],
      withoutBigTcp,
      encrypted,
      missed: [...rows, encrypted].filter((row) => typeof row === 'object' && row?.met === false)
        .length,
    };
  }

  #wanted(): readonly Figure[] {
    return figures.filter(({ figure }) => this.options.only.includes(figure));
  }

  async #oneFigure(figure: Figure, round: number): Promise<void> {
    for (const { name, way } of this.#runOrder(figure, round)) {
      this.signal.throwIfAborted();
      const sample = await figure.run(way, { ...this.options, places: this.places });
      this.#keep(figure.figure, name, sample);
      const said = figure.measures.map(
        (measure) =>
          `${measure.name} ${(sample[measure.name] ?? 0).toPrecision(4)} ${measure.unit}`,
      );
      this.options.progress(`${figure.title}, round ${round}, ${name}: ${said.join(', ')}`);
    }
  }

  /** Beside a peer, the limits are only for orientation and are measured once. */
  #runOrder({ pairs = 1 }: Figure, round: number): NamedWay[] {
    const { withSwarm } = this.options;
    const all = [...this.ways, { name: 'bare veth', way: bareWay() }];
    const isCompared = ({ name }: NamedWay) => name === 'skein' || name === 'swarm';
    return runOrderOf(this.#random, {
      compared: all.filter(isCompared),
      pairs: withSwarm ? pairs : 1,
      others: withSwarm && round > 1 ? [] : all.filter((way) => !isCompared(way)),
    });
  }

  async #encrypted(built: EncryptedWays | string): Promise<LimitRow | string> {
    if (typeof built === 'string') return built;
    const { rounds, seconds, progress } = this.options;
    const [skein, peer, plain] = built.ways;
    const figure = 'encrypted';
    const title = `TCP, 1 stream, encrypted by ${built.wireguard === 'module' ? 'the kernel' : 'wireguard-go'}`;
    for (let round = 1; round <= rounds; round += 1) {
      for (const { name, way } of runOrderOf(this.#random, {
        compared: [skein, peer],
        pairs: 1,
        others: [plain],
      })) {
        this.signal.throwIfAborted();
        const sample = await transfer(this.places, way, 'tcp-1', seconds);
        this.#keep(figure, name, sample);
        progress(
          `${title}, round ${round}, ${name}: ${(sample['throughput'] ?? 0).toPrecision(4)} Gbit/s`,
        );
      }
    }
    const samples = Object.fromEntries(
      built.ways.map(({ name }) => [name, this.#of(figure, name)]),
    );
    return limitRows(
      { figure, title },
      [encryptedMeasure],
      samples,
      handMade,
      ofPairs,
    )[0] as LimitRow;
  }

  async #allSteps(round: number): Promise<void> {
    const { seconds, progress } = this.options;
    for (const { step, title, way } of inAnyOrder(this.#random, [...steps, this.#skeinStep()])) {
      this.signal.throwIfAborted();
      const sample = await transfer(this.places, way, 'tcp-1', seconds);
      this.#keep('step', step, sample);
      progress(`${title}, round ${round}: ${(sample['throughput'] ?? 0).toPrecision(4)} Gbit/s`);
    }
  }

  #skeinStep() {
    const [skein] = this.ways as readonly [NamedWay];
    return { step: 'skein', title: "Skein's own: + probe port, gateway, guard", way: skein.way };
  }

  #keep(figure: string, name: string, sample: Sample): void {
    const key = `${figure}/${name}`;
    this.#samples.set(key, [...(this.#samples.get(key) ?? []), sample]);
  }

  #of(figure: string, name: string): readonly Sample[] {
    return this.#samples.get(`${figure}/${name}`) ?? [];
  }

  #rowsOf({ figure, title, measures }: Figure): LimitRow[] {
    const names = [...this.ways.map(({ name }) => name), 'bare veth'];
    const samples = Object.fromEntries(names.map((name) => [name, this.#of(figure, name)]));
    return limitRows({ figure, title }, measures, samples, 'swarm', ofPairs);
  }

  #stepRows(): StepRow[] {
    const all = [...steps, this.#skeinStep()].map(({ step, title }) => {
      const samples = this.#of('step', step);
      return { step, title, samples, rates: samples.map(({ throughput }) => throughput) };
    });
    return all.map(({ step, title, samples, rates }, at) => {
      const over = (other: (typeof all)[number] | undefined) =>
        other === undefined ? null : (ofPairs(rates, other.rates)?.ratio ?? null);
      return {
        step,
        title,
        throughput: spreadIn(samples, 'throughput'),
        processorTime: spreadIn(samples, cpu.name),
        ofVeth: at === 0 ? null : over(all[0]),
        ofPrevious: over(all[at - 1]),
      };
    });
  }
}

function bareWay(): Way {
  const [bare] = steps as readonly [(typeof steps)[number]];
  return bare.way;
}
