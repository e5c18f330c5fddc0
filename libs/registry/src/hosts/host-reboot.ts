// A host that registers with another boot id has lost its containers. The endpoints of the previous boot are detached before the new one is
// up. Those of container runtimes are kept, since the host may have started them again from its saved state (P1, P12). If this is
// interrupted, the next registration continues it, also at another registry.

import type { RequestContext } from '@skein/messaging';
import { isOfRuntime } from '@skein/share';
import { isResumable } from './kept-endpoints';
import type { EndpointEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';
import type { Registration } from './host-record';
import type { HostRelease } from './host-release';

export interface HostRebootOptions {
  readonly view: FreshView;
  readonly release: HostRelease;
  readonly takeDown: (host: string, reason: string) => Promise<boolean>;
}

/** Does nothing for a known boot. Stops if the host's record changes meanwhile, and leaves the rest to the next attempt. */
export async function releaseFormerBoot(
  { view, release, takeDown }: HostRebootOptions,
  { id, bootId }: Pick<Registration, 'id' | 'bootId'>,
  context: RequestContext,
): Promise<void> {
  const known = view.state.host(id);
  if (known === undefined || known.bootId === bootId) return;
  // First down, so that nothing more is attached to the host and the view contains all its endpoints.
  if (known.state === 'up' && !(await takeDown(id, 'rebooted'))) return;
  const host = view.state.host(id);
  const isKept = (endpoint: EndpointEntry): boolean =>
    isOfRuntime(endpoint) && isResumable(view.state.network(endpoint.networkId));
  if (host?.state === 'down')
    await release.release(host, ({ device }) => device === undefined, context, isKept);
}
