// A place where a simulated program runs: up, paused or down, with its own clocks. A life is the time between a start and a crash:
// timers and messages of one life never run in another. Those that are due during a pause run after it.

import type { Time } from '@skein/basics';
import type { EventQueue } from './event-queue';
import type { Random } from './random';

/** Receives messages. */
export interface Receiver {
  readonly name: string;
  readonly life: number;
  /** Runs now, or at the end of a pause, or never if this life ends first. */
  whenAwake(run: () => void): void;
}

/** The wall clock at the start of every run. */
const epochMs = 1_700_000_000_000;

export class Place implements Receiver {
  life = 0;
  isUp = false;
  isPaused = false;
  private arrived: (() => void)[] = [];
  private dueTimers: (() => void)[] = [];
  private jumpedMs = 0;
  private pausedAtMs = 0;
  private pausedForMs = 0;
  private readonly originMs: number;

  constructor(
    readonly name: string,
    readonly queue: EventQueue,
    private readonly random: Random,
    /** Called before something runs here. */
    private readonly onRun: () => void,
    /** Speed of its clocks; 1 is correct. */
    readonly rate = 1,
  ) {
    this.originMs = 1_000 * random.between(1, 1_000_000);
  }

  start(): void {
    this.life += 1;
    this.isUp = true;
  }

  crash(): void {
    this.isUp = false;
    this.endPause();
    this.life += 1;
    this.arrived = [];
    this.dueTimers = [];
  }

  pause(): void {
    if (!this.isUp || this.isPaused) return;
    this.isPaused = true;
    this.pausedAtMs = this.queue.nowMs;
  }

  /** Time not spent in pauses, over all lives. */
  get awakeMs(): number {
    return (this.isPaused ? this.pausedAtMs : this.queue.nowMs) - this.pausedForMs;
  }

  /** Runs what became due during the pause: messages first or timers first, at random. */
  resume(): void {
    if (!this.isPaused) return;
    this.endPause();
    const [messages, timers] = [this.arrived, this.dueTimers];
    this.arrived = [];
    this.dueTimers = [];
    const inOrder = this.random.chance(0.5) ? [messages, timers] : [timers, messages];
    for (const run of inOrder.flat()) this.later(0, run);
  }

  private endPause(): void {
    if (this.isPaused) this.pausedForMs += this.queue.nowMs - this.pausedAtMs;
    this.isPaused = false;
  }

  /** Changes the wall clock only: the monotonic clock never jumps. */
  jumpWallClock(byMs: number): void {
    this.jumpedMs += byMs;
  }

  whenAwake(run: () => void): void {
    this.runOrKeep(run, this.arrived);
  }

  /** Timers run only in the life that set them. */
  readonly time: Time = {
    wallMs: () => Math.round(epochMs + this.queue.nowMs * this.rate + this.jumpedMs),
    monotonicMs: () => this.originMs + this.queue.nowMs * this.rate,
    after: (ms, action) => this.later(ms, action),
    soon: (action) => void this.later(0, action),
  };

  private later(ms: number, action: () => void): () => void {
    const { life } = this;
    let isCancelled = false;
    this.queue.after(ms, () => {
      if (isCancelled || life !== this.life) return;
      this.runOrKeep(() => {
        if (!isCancelled && life === this.life) action();
      }, this.dueTimers);
    });
    return () => {
      isCancelled = true;
    };
  }

  private runOrKeep(run: () => void, kept: (() => void)[]): void {
    if (!this.isUp) return;
    if (this.isPaused) {
      kept.push(run);
      return;
    }
    this.onRun();
    run();
  }
}
