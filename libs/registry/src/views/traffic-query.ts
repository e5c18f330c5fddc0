// Traffic between hosts, requested from the agents of all hosts that are up.

import { agentTrafficContract, type Traffic } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import type { Time } from '@skein/basics';
import type { Needs } from '../needs';

export interface TrafficQueryOptions extends Needs<'view' | 'messenger'> {
  readonly time: Pick<Time, 'monotonicMs'>;
}

/** Hosts that do not answer in this time are listed as silent. */
const agentTimeoutMs = 1_500;

export class TrafficQuery {
  constructor(private readonly options: TrafficQueryOptions) {}

  async traffic({ requestId }: RequestContext): Promise<Traffic> {
    const { state, revision } = this.options.view;
    const asked = [...state.hosts()].filter(
      (host) => host.state === 'up' && state.networksOf(host.id).size > 0,
    );
    const silent: string[] = [];
    const ways = await Promise.all(
      asked.map(async ({ id }) => {
        const found = await this.#ask(id, requestId).catch(() => null);
        if (found === null) silent.push(id);
        return found ?? [];
      }),
    );
    return { revision, silent: silent.sort(), ways: ways.flat() };
  }

  async #ask(to: string, requestId: string): Promise<Traffic['ways']> {
    const { messenger, time } = this.options;
    const options = { instance: to, timeoutMs: agentTimeoutMs, requestId };
    const { from } = await messenger.request(agentTrafficContract, {}, options);
    const at = time.monotonicMs();
    return from.map(({ host, ...counted }) => ({ from: host, to, at, ...counted }));
  }
}
