// Detaches the endpoints of a host that is down and silent, and releases their addresses. Sends one command for each network and batch of
// endpoints, on the condition that the host's record has not changed.

import { keys, maxBatch, SkeinError } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import type { Time } from '@skein/basics';
import type { SendCommand } from '../network-commands';
import type { EndpointEntry, HostEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';

export interface HostReleaseOptions {
  readonly view: FreshView;
  readonly send: SendCommand;
  readonly time: Pick<Time, 'wallMs'>;
}

const catchUpMs = 2_000;

export class HostRelease {
  readonly #options: HostReleaseOptions;

  constructor(options: HostReleaseOptions) {
    this.#options = options;
  }

  endpointsOf(hostId: string): EndpointEntry[] {
    const { state } = this.#options.view;
    return [...state.networksOf(hostId)].flatMap((networkId) =>
      [...state.endpointsOf(networkId).values()].filter(({ host }) => host === hostId),
    );
  }

  /**
   * Returns the number of detached endpoints when none is left for which `isMeant` is true. Returns null if the host's record has changed,
   * since its endpoints must then be kept.
   */
  async release(
    host: HostEntry,
    isMeant: (endpoint: EndpointEntry) => boolean,
    context?: RequestContext,
  ): Promise<number | null> {
    const { view } = this.#options;
    let released = 0;
    for (;;) {
      const current = view.state.host(host.id);
      if (current?.revision !== host.revision || current.state !== 'down') return null;
      const left = this.endpointsOf(host.id).filter(isMeant);
      if (left.length === 0) return released;
      const releasedBefore = released;
      for (const [networkId, ids] of idsByNetwork(left)) {
        for (let start = 0; start < ids.length; start += maxBatch) {
          const detached = await this.#detach(
            host,
            networkId,
            ids.slice(start, start + maxBatch),
            context,
          );
          if (detached === null) return null;
          released += detached;
        }
      }
      // The view contains endpoints that the actors do not have. A later attempt continues.
      if (released === releasedBefore) return null;
    }
  }

  /** Null if the host's record has changed, or the view does not receive the change in time. */
  async #detach(
    host: HostEntry,
    networkId: string,
    endpointIds: string[],
    context?: RequestContext,
  ): Promise<number | null> {
    const { send, view, time } = this.#options;
    const conditions = [{ key: keys.host(host.id), revision: host.revision }];
    const cause = { request: context?.requestId ?? 'host-release', at: time.wallMs() };
    try {
      const command = { kind: 'detach', endpointIds, isSilent: true, conditions, cause } as const;
      const { detached = [], revision } = await send(networkId, command, context);
      return (await view.reached(revision, catchUpMs)) ? detached.length : null;
    } catch (thrown) {
      const { code } = SkeinError.from(thrown);
      // The network was deleted, and its endpoints with it.
      if (code === 'network_not_found') return 0;
      if (code === 'precondition_failed') return null;
      throw thrown;
    }
  }
}

function idsByNetwork(endpoints: readonly EndpointEntry[]): Map<string, string[]> {
  const groups = new Map<string, string[]>();
  for (const { networkId, id } of endpoints) {
    const group = groups.get(networkId);
    if (group === undefined) groups.set(networkId, [id]);
    else group.push(id);
  }
  return groups;
}
