// Keeps, for each network, the problems that only ipam or the hosts can tell. They are asked again
// when the network has changed, and the larger it is, the less often.

import { atMost, Rounds } from '@skein/basics';
import type { RaisedProblem } from '@skein/problems';
import type { Needs } from '../needs';
import type { EntryState, NetworkEntry } from '../state/entries';

export interface NetworkReadingsOptions extends Needs<'view' | 'time'> {
  /** Never rejects. */
  readonly read: (network: NetworkEntry) => Promise<RaisedProblem[]>;
  /** Set if the result can change while the network does not. */
  readonly lastsMs?: number;
}

interface Reading {
  readonly mark: string;
  readonly atMs: number;
  readonly problems: readonly RaisedProblem[];
}

const leastPauseMs = 10_000;
const pauseOfEndpointMs = 20;
const networksAtOnce = 16;
/** The networks that take longer keep their last reading for this round. */
const maxWaitMs = 2_500;

/** Returns a text that changes with the network, its endpoints and their hosts. */
export function markOf(state: EntryState, { id, revision }: NetworkEntry): string {
  const endpoints = state.endpointsOf(id);
  let newest = Math.max(revision, state.policyOf(id)?.revision ?? 0);
  for (const endpoint of endpoints.values()) newest = Math.max(newest, endpoint.revision);
  for (const host of state.hostsOf(id).ids())
    newest = Math.max(newest, state.host(host)?.revision ?? 0);
  return [newest, endpoints.size, state.keptOf(id).size, state.servicesOf(id).size].join();
}

export class NetworkReadings {
  readonly #readings = new Map<string, Reading>();
  readonly #passes: Rounds;
  #isFreshWanted = false;

  constructor(private readonly options: NetworkReadingsOptions) {
    this.#passes = new Rounds(() => this.#pass(), options);
  }

  stop(): void {
    void this.#passes.stop();
  }

  async problems(isFresh: boolean): Promise<RaisedProblem[]> {
    const { view, time } = this.options;
    this.#isFreshWanted ||= isFresh;
    await atMost(time, maxWaitMs, this.#passes.run());
    for (const id of this.#readings.keys()) if (!view.state.network(id)) this.#readings.delete(id);
    return [...this.#readings.values()].flatMap(({ problems }) => problems);
  }

  async #pass(): Promise<void> {
    const { view, time, read } = this.options;
    const isFresh = this.#isFreshWanted;
    this.#isFreshWanted = false;
    const due = view.state.networks().filter((network) => this.#isDue(network, isFresh));
    while (due.length > 0 && !this.#passes.isStopped) {
      const readings = due.splice(0, networksAtOnce).map(async (network) => {
        const mark = markOf(view.state, network);
        const atMs = time.monotonicMs();
        this.#readings.set(network.id, { mark, atMs, problems: await read(network) });
      });
      await Promise.all(readings);
    }
  }

  #isDue(network: NetworkEntry, isFresh: boolean): boolean {
    const { view, time, lastsMs } = this.options;
    const last = this.#readings.get(network.id);
    if (last === undefined || (isFresh && lastsMs !== undefined)) return true;
    const ageMs = time.monotonicMs() - last.atMs;
    const ofSizeMs = pauseOfEndpointMs * view.state.endpointsOf(network.id).size;
    if (!isFresh && ageMs < Math.max(leastPauseMs, ofSizeMs)) return false;
    const hasChanged = last.mark !== markOf(view.state, network);
    return hasChanged || last.problems.length > 0 || ageMs >= (lastsMs ?? Infinity);
  }
}
