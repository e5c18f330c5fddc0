// Finds out whether the engine requests an address for a container that has had one. The request does not name the container. But the
// engine locks a container while it starts it, and so answers the inspections of all stopped containers except that one. A wrong
// answer gives a container the free address of another, as a local bridge does. So this is a guess, and the docs promise only "usually".

import { atMost, type Time } from '@skein/basics';
import type { FormerAddresses, FormerEndpoint } from '../former-addresses';
import type { EngineApi } from './engine-api';

export interface RestartsOptions {
  readonly api: Pick<EngineApi, 'listed' | 'lastStart'>;
  readonly former: FormerAddresses;
  readonly time: Time;
}

/** Each start on a network inspects at most this many of its stopped containers, the last to stop. */
const maxInspected = 8;
/** A container counts as locked if its inspection takes this long, and several times as long as a list. */
const leastLockedMs = 30;
const timesOfList = 4;
/** An engine answers no request while it starts its own containers after a restart. */
const listTimeoutMs = 500;

export class Restarts {
  /** The containers of endpoints, by the endpoint's id. */
  readonly #containers = new Map<string, string>();

  constructor(private readonly options: RestartsOptions) {}

  note(endpointId: string, containerId: string): void {
    this.#containers.set(endpointId, containerId);
  }

  /** Forgets the endpoints that are neither attached nor remembered. */
  keepOnly(isAttached: (endpointId: string) => boolean): void {
    const former = new Set(this.options.former.list().map(({ id }) => id));
    for (const id of this.#containers.keys()) {
      if (!former.has(id) && !isAttached(id)) this.#containers.delete(id);
    }
  }

  forgetContainer(containerId: string): void {
    for (const [id, each] of this.#containers)
      if (each === containerId) this.#containers.delete(id);
  }

  /** The former endpoint of the container that the engine is starting. Undefined if it has none, or several are starting. Never rejects. */
  async find(networkId: string): Promise<FormerEndpoint | undefined> {
    const candidates = new Map<string, FormerEndpoint>();
    for (const each of this.options.former.list()) {
      const container = this.#containers.get(each.id);
      if (container === undefined || each.networkId !== networkId) continue;
      if (!candidates.has(container) && candidates.size < maxInspected)
        candidates.set(container, each);
    }
    if (candidates.size === 0) return undefined;
    const starting = await this.#starting([...candidates.keys()]).catch(() => {
      // Otherwise each start would wait for this engine.
      for (const id of candidates.keys()) this.forgetContainer(id);
      return undefined;
    });
    const found = candidates.get(starting ?? '');
    if (found !== undefined) this.#containers.delete(found.id);
    return found;
  }

  async #starting(ids: readonly string[]): Promise<string | undefined> {
    const { api, time } = this.options;
    const startMs = time.monotonicMs();
    const listed = await api.listed({ id: ids }, listTimeoutMs);
    const lockedMs = Math.max(leastLockedMs, timesOfList * (time.monotonicMs() - startMs));
    const stopped = listed.filter(({ State }) => State === 'exited' || State === 'restarting');
    const [locked, ...others] = await this.#locked(stopped, lockedMs);
    if (locked === undefined || others.length > 0) return undefined;
    const created = await api.listed({ status: ['created'] }, listTimeoutMs);
    const rivals = await this.#locked(created.slice(0, maxInspected), lockedMs);
    return rivals.length === 0 ? locked : undefined;
  }

  async #locked(containers: readonly { Id: string }[], lockedMs: number): Promise<string[]> {
    const { api, time } = this.options;
    const silent = new Set(containers.map(({ Id }) => Id));
    const ended = new AbortController();
    const answers = [...silent].map(async (id) => {
      await api.lastStart(id, ended.signal).catch(() => undefined);
      silent.delete(id);
    });
    await atMost(time, lockedMs, Promise.all(answers));
    const locked = [...silent];
    ended.abort();
    return locked;
  }
}
