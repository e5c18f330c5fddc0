// The core of every simulation: one clock, one random generator, one trace, one list of violations. A `World` adds processes, workload
// and checkers. A run has a phase with faults, then one without, in which the remaining processes must recover.

import { EventQueue } from './event-queue';
import type { Faults } from './faults';
import { Random } from './random';
import { TraceHash } from './trace-hash';
import { Violations, type Violation } from './violations';

export interface TraceOptions {
  /** Called with one line for each event. */
  readonly onTrace?: (line: string) => void;
}

/**
 * Steps between two real iterations of the event loop, which signals and output need. An iteration
 * takes longer than a tick.
 */
const stepsPerIteration = 100;

export class Simulation<Rule extends string = string> {
  readonly queue = new EventQueue();
  readonly random: Random;
  readonly hash = new TraceHash();
  readonly violations = new Violations<Rule>(() => this.queue.nowMs);
  /** Events that were run. */
  steps = 0;
  private hasPromises = false;

  constructor(
    readonly seed: number,
    private readonly options: TraceOptions = {},
  ) {
    this.random = new Random(seed);
  }

  /** Must be called by each event that may resolve promises. */
  readonly ran = (): void => {
    this.hasPromises = true;
  };

  /** Traces a line, for developers who examine one seed. */
  trace(line: string): void {
    this.options.onTrace?.(`${this.queue.nowMs.toFixed(1)} ${line}`);
  }

  /** Traces a line and adds it to the hash by which runs are compared. */
  record(line: string): void {
    this.hash.addText(line);
    this.hash.addNumber(this.queue.nowMs);
    this.trace(line);
  }

  /** Runs one event and all promises that it resolves. False if no event is left. */
  async step(): Promise<boolean> {
    const isLeft = this.runNext();
    if (this.hasPromises) await this.settle();
    return isLeft;
  }

  /** Stops early at the first violation. */
  async runFor(ms: number): Promise<void> {
    await this.runUntil(() => false, ms);
  }

  /** True if the condition became true in time and no violation was found before. */
  async runUntil(isDone: () => boolean, withinMs: number): Promise<boolean> {
    const { queue, violations } = this;
    const endMs = queue.nowMs + withinMs;
    while (violations.isClean && !isDone()) {
      if (queue.nowMs >= endMs || !this.runNext()) return false;
      if (this.hasPromises) await this.settle();
    }
    return violations.isClean;
  }

  private runNext(): boolean {
    if (!this.queue.runNext()) return false;
    this.steps += 1;
    return true;
  }

  /** Waits one tick. By then all promises have settled that can, since nothing here waits for real I/O. */
  private async settle(): Promise<void> {
    this.hasPromises = false;
    const isIterationDue = this.steps % stepsPerIteration === 0;
    await new Promise<void>((resolve) => {
      if (isIterationDue) setImmediate(resolve);
      else process.nextTick(resolve);
    });
  }
}

/** The result of one seed, for every simulator. */
export interface SimulationResult<Kind extends string = string, Rule extends string = string> {
  readonly seed: number;
  /** Events that were run. */
  readonly steps: number;
  readonly simulatedMs: number;
  readonly faults: number;
  readonly faultsByKind: Readonly<
    Record<Kind, number> & Record<'messageLost' | 'messageRepeated', number>
  >;
  readonly violations: readonly Violation<Rule | 'assertion'>[];
  /** Equal for equal runs. */
  readonly traceHash: string;
}

/** The processes, the workload and the checkers of one seed. */
export interface World<Kind extends string, Details extends object> {
  readonly faults: Faults<Kind>;
  readonly faultMs: number;
  /** Its lost and repeated messages are part of the result. */
  readonly network: { readonly lost: number; readonly repeated: number };
  /** Resolves when faults may begin. */
  start(): Promise<void>;
  /** Stops all faults and checks that the remaining processes recover. Not called after a violation. */
  converge(): Promise<void>;
  /** Additional fields of the result. */
  details(): Details;
}

export async function simulate<Rule extends string, Kind extends string, Details extends object>(
  simulation: Simulation<Rule>,
  world: World<Kind, Details>,
): Promise<SimulationResult<Kind, Rule> & Details> {
  const { queue, violations, hash } = simulation;
  const { faults, network } = world;
  try {
    await world.start();
    faults.start();
    await simulation.runFor(world.faultMs);
    if (violations.isClean) await world.converge();
  } catch (thrown) {
    const detail = thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown);
    violations.report('assertion', detail);
  }
  return {
    ...world.details(),
    seed: simulation.seed,
    steps: simulation.steps,
    simulatedMs: Math.round(queue.nowMs),
    faults: faults.total,
    faultsByKind: {
      ...faults.counts,
      messageLost: network.lost,
      messageRepeated: network.repeated,
    },
    violations: violations.list,
    traceHash: hash.digest(),
  };
}
