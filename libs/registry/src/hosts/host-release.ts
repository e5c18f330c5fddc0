// Detaches the endpoints of a host that is down and silent, and releases their addresses. Sends one command for each network and batch of
// endpoints, on the condition that the host's record has not changed.

import { keys, maxBatch, SkeinError } from '@skein/contracts';
import { causeOf, type RequestContext } from '@skein/messaging';
import type { Time } from '@skein/basics';
import type { Needs } from '../needs';
import { keptRecord } from './kept-endpoints';
import { batchesOf } from '../network-commands';
import type { EndpointEntry, HostEntry } from '../state/entries';

export interface HostReleaseOptions extends Needs<'view' | 'send'> {
  readonly time: Pick<Time, 'wallMs'>;
}

const catchUpMs = 2_000;

export class HostRelease {
  constructor(private readonly options: HostReleaseOptions) {}

  endpointsOf(hostId: string): EndpointEntry[] {
    const { state } = this.options.view;
    return [...state.networksOf(hostId)].flatMap((networkId) =>
      [...state.endpointsOf(networkId).values()].filter(({ host }) => host === hostId),
    );
  }

  /** Returns the endpoints that end with the host's boot: all but devices (P12). */
  containersOf(hostId: string): EndpointEntry[] {
    return this.endpointsOf(hostId).filter(({ device }) => device === undefined);
  }

  /**
   * Returns the number of detached endpoints when none is left for which `isMeant` is true. Returns null if the host's record has changed,
   * since its endpoints must then stay. Those for which `isKept` is true keep their addresses.
   */
  async release(
    host: HostEntry,
    isMeant: (endpoint: EndpointEntry) => boolean,
    context?: RequestContext,
    isKept: (endpoint: EndpointEntry) => boolean = () => false,
  ): Promise<number | null> {
    const { view } = this.options;
    let released = 0;
    for (;;) {
      const current = view.state.host(host.id);
      if (current?.revision !== host.revision || current.state !== 'down') return null;
      const left = this.endpointsOf(host.id).filter(isMeant);
      if (left.length === 0) return released;
      const releasedBefore = released;
      for (const [networkId, batch] of batchesOf(left, maxBatch)) {
        const detached = await this.#detach(host, networkId, batch, batch.filter(isKept), context);
        if (detached === null) return null;
        released += detached;
      }
      // The view contains endpoints that the actors do not have. A later attempt continues.
      if (released === releasedBefore) return null;
    }
  }

  /** Null if the host's record has changed, or the view does not receive the change in time. */
  async #detach(
    host: HostEntry,
    networkId: string,
    endpoints: readonly EndpointEntry[],
    kept: readonly EndpointEntry[],
    context?: RequestContext,
  ): Promise<number | null> {
    const { send, view, time } = this.options;
    const conditions = [{ key: keys.host(host.id), revision: host.revision }];
    const cause = causeOf(context ?? { requestId: 'host-release' }, time);
    const endpointIds = endpoints.map(({ id }) => id);
    const wanted = { endpointIds, ...(kept.length > 0 && { keep: kept.map(keptRecord) }) };
    try {
      const command = { kind: 'detach', ...wanted, isSilent: true, conditions, cause } as const;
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
