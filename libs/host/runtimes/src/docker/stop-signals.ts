// Which containers are stopping. The engine shows such a container as running, and only an event tells of its signal. Pure.

import { constants } from 'node:os';
import type { Container } from './engine-api';

/** A container that still runs this long after the signal has ignored it, unless its own timeout is longer. */
const ignoredAfterMs = 300_000;
/** Longer than containers take to stop. */
const keptMs = 86_400_000;
const { SIGTERM } = constants.signals;
/** SIGRTMIN and SIGRTMAX, as the engine numbers them. */
const realTime: Readonly<Record<string, number>> = { RTMIN: 34, RTMAX: 64 };

export class StopSignals {
  /** When each signal was last sent, by container. The times are those of the host's wall clock, like the engine's. */
  readonly #sent = new Map<string, Map<number, number>>();

  note(containerId: string, signal: number, atMs: number): void {
    const sent = this.#sent.get(containerId) ?? new Map<number, number>();
    this.#sent.set(containerId, sent.set(signal, atMs));
  }

  /** For a container that an earlier run of the agent has reported as stopping. */
  resume(containerId: string, nowMs: number): void {
    if (this.#sent.get(containerId)?.has(SIGTERM) !== true) this.note(containerId, SIGTERM, nowMs);
  }

  forgetOld(nowMs: number): void {
    for (const [id, sent] of this.#sent) {
      if (nowMs - Math.max(...sent.values()) > keptMs) this.#sent.delete(id);
    }
  }

  /** Other signals, such as SIGHUP, ask a program to reload or to report, and SIGKILL takes no time. */
  isStopping({ Id: id, State: state, Config: config }: Container, nowMs: number): boolean {
    const limitMs = Math.max(ignoredAfterMs, (config.StopTimeout ?? 0) * 1_000);
    return [SIGTERM, signalNumber(config.StopSignal)].some((signal) => {
      const atMs = this.#sent.get(id)?.get(signal);
      return atMs !== undefined && atMs >= Date.parse(state.StartedAt) && nowMs - atMs < limitMs;
    });
  }
}

/** Takes `SIGQUIT`, `quit`, `3` and `SIGRTMIN+3`. NaN for other texts. */
function signalNumber(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  const [, name = '', offset = '0'] = /^(?:SIG)?(\w+)([+-]\d+)?$/.exec(text.toUpperCase()) ?? [];
  const signals: Readonly<Record<string, number>> = constants.signals;
  return (realTime[name] ?? signals[`SIG${name}`] ?? NaN) + Number(offset);
}
