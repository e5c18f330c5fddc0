// Which containers are stopping. The engine shows such a container as running, and only an event
// tells of its signal. The order of events decides which run a signal belongs to, since the wall
// clock can go back. All times here are monotonic. Pure.

import { constants } from 'node:os';
import type { Inspection } from './engine-api';

/** A container that still runs this long after the signal has ignored it, unless its own timeout is longer. */
const ignoredAfterMs = 300_000;
/** Longer than containers take to stop. */
const keptMs = 86_400_000;
const { SIGTERM } = constants.signals;
/** SIGRTMIN and SIGRTMAX, as the engine numbers them. */
const realTime: Readonly<Record<string, number>> = { RTMIN: 34, RTMAX: 64 };

/** The current run of a container. */
interface Run {
  readonly changedAtMs: number;
  /** When each signal was last sent. */
  readonly signals: Map<number, number>;
  /** The engine's `StartedAt` after the last signal. It names the run, and is never ordered. */
  name?: string;
}

export class StopSignals {
  readonly #runs = new Map<string, Run>();

  started(containerId: string, nowMs: number): void {
    this.#runs.set(containerId, { changedAtMs: nowMs, signals: new Map() });
  }

  note(containerId: string, signal: number, atMs: number): void {
    const signals = new Map(this.#runs.get(containerId)?.signals).set(signal, atMs);
    this.#runs.set(containerId, { changedAtMs: atMs, signals });
  }

  /** For a container that an earlier agent has reported as stopping. Events take precedence. */
  resume(containerId: string, nowMs: number): void {
    if (!this.#runs.has(containerId)) this.note(containerId, SIGTERM, nowMs);
  }

  forgetOld(nowMs: number): void {
    for (const [id, { changedAtMs }] of this.#runs) {
      if (nowMs - changedAtMs > keptMs) this.#runs.delete(id);
    }
  }

  /** Other signals, such as SIGHUP, ask a program to reload or to report, and SIGKILL takes no time. */
  isStopping({ Id: id, State: state, Config: config }: Inspection, nowMs: number): boolean {
    const run = this.#runs.get(id);
    if (run === undefined) return false;
    run.name ??= state.StartedAt;
    // The event of a start can be lost, as when the engine restarts.
    if (run.name !== state.StartedAt) run.signals.clear();
    const limitMs = Math.max(ignoredAfterMs, (config.StopTimeout ?? 0) * 1_000);
    return [SIGTERM, signalNumber(config.StopSignal)].some(
      (signal) => nowMs - (run.signals.get(signal) ?? -Infinity) < limitMs,
    );
  }
}

/** Takes `SIGQUIT`, `quit`, `3` and `SIGRTMIN+3`. NaN for other texts. */
function signalNumber(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  const [, name = '', offset = '0'] = /^(?:SIG)?(\w+)([+-]\d+)?$/.exec(text.toUpperCase()) ?? [];
  const signals: Readonly<Record<string, number>> = constants.signals;
  return (realTime[name] ?? signals[`SIG${name}`] ?? NaN) + Number(offset);
}
