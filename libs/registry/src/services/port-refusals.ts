// Remembers which containers have asked for a port that was taken. A refused label does not wait in
// line, nor through a restart: its service gets the port only for a container that is created when
// the port is free. The store has a copy, since the holder may go while another registry is active.

import type { Time } from '@skein/basics';
import { keys } from '@skein/contracts';
import { formatPort, type SharedPort } from '@skein/share';
import { parseValue } from '@skein/store-client';
import type { Needs } from '../needs';

export interface PortRefusalsOptions extends Needs<'store' | 'fence'> {
  readonly time: Pick<Time, 'monotonicMs'>;
}

export interface Refusal {
  /** The id of the container, or of an endpoint that has none. */
  readonly askerId: string;
  readonly port: SharedPort;
  /** No container of the port's holder runs. */
  readonly isHolderStopped?: boolean;
}

/** A host may report the removal of a container a moment after the start of its successor. */
export const removalReportMs = 2_000;

/** While a container starts again, neither its endpoint nor a kept one may name it. */
const restartMs = 60_000;

const keyOf = ({ askerId, port }: Refusal): string => `${askerId} ${formatPort(port)}`;

export class PortRefusals {
  /** From when on each refusal is final, on the monotonic clock. */
  #finalAtMs = new Map<string, number>();
  /** Since when each refusal has had neither a request nor a stopped container. */
  #unseenSinceMs = new Map<string, number>();
  /** The value in the store. Undefined until it is read. */
  #stored: string | undefined;

  constructor(private readonly options: PortRefusalsOptions) {}

  async load(): Promise<void> {
    if (this.#stored !== undefined) return;
    const kv = await this.options.store.get(keys.refusedPorts);
    const refused = kv === undefined ? [] : parseValue<string[]>(kv);
    this.#finalAtMs = new Map(refused.map((key) => [key, -Infinity]));
    this.#stored = JSON.stringify(refused);
  }

  isFinal(refusal: Refusal): boolean {
    return (this.#finalAtMs.get(keyOf(refusal)) ?? Infinity) <= this.options.time.monotonicMs();
  }

  hasAnyFor(port: SharedPort): boolean {
    return [...this.#finalAtMs.keys()].some((key) => key.endsWith(` ${formatPort(port)}`));
  }

  /** Forgets all other refusals, unless their containers may start again. */
  async replace(
    refusals: readonly Refusal[],
    isStopped: (containerId: string) => boolean,
  ): Promise<void> {
    const { store, fence, time } = this.options;
    const before = this.#finalAtMs;
    this.#finalAtMs = new Map(
      refusals.map((refusal) => {
        const finalAtMs = time.monotonicMs() + (refusal.isHolderStopped ? removalReportMs : 0);
        return [keyOf(refusal), Math.min(finalAtMs, before.get(keyOf(refusal)) ?? Infinity)];
      }),
    );
    this.#keepForRestarts(before, isStopped);
    const value = JSON.stringify([...this.#finalAtMs.keys()].sort());
    if (value === this.#stored) return;
    const put = { type: 'put', key: keys.refusedPorts, value } as const;
    await store.txn({ compare: [fence()], success: [put] });
    this.#stored = value;
  }

  #keepForRestarts(before: ReadonlyMap<string, number>, isStopped: (id: string) => boolean): void {
    const nowMs = this.options.time.monotonicMs();
    const unseenBefore = this.#unseenSinceMs;
    this.#unseenSinceMs = new Map();
    for (const [key, finalAtMs] of before) {
      if (this.#finalAtMs.has(key) || finalAtMs > nowMs) continue;
      const [askerId = ''] = key.split(' ');
      const sinceMs = isStopped(askerId) ? nowMs : (unseenBefore.get(key) ?? nowMs);
      if (nowMs - sinceMs > restartMs) continue;
      this.#finalAtMs.set(key, finalAtMs);
      this.#unseenSinceMs.set(key, sinceMs);
    }
  }
}
