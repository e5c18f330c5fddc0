// Finds the kept addresses that no container will ask for again. Pure.

import type { OwnEndpoint } from '@skein/agent';
import type { ListedContainer } from '../container';

/**
 * Their container has been removed, has left the network, or has other addresses there. `stopped`
 * begins with the last to stop.
 */
export function withoutFuture(
  stopped: readonly OwnEndpoint[],
  containers: readonly ListedContainer[],
): OwnEndpoint[] {
  const needed = new Set(containers.flatMap((container) => neededBy(container, stopped)));
  return stopped.filter((use) => !needed.has(use));
}

/** A start that has got new addresses leaves the former ones behind, and the next start skips them. */
function neededBy(container: ListedContainer, stopped: readonly OwnEndpoint[]): OwnEndpoint[] {
  const hasItsId = (use: OwnEndpoint): number => Number(use.container?.id === container.id);
  const own = stopped.filter((use) => mayReturn(container, use));
  own.sort((one, other) => hasItsId(other) - hasItsId(one));
  return [...Map.groupBy(own, ({ networkId }) => networkId)].flatMap(([id, uses]) => {
    const interfaces = container.attachments.filter(({ networkId = id }) => networkId === id);
    return uses.slice(0, interfaces.length);
  });
}

function mayReturn({ id, name, attachments }: ListedContainer, use: OwnEndpoint): boolean {
  if (id !== use.container?.id && name !== use.container?.name) return false;
  const inNetwork = attachments.filter(({ networkId }) => networkId === use.networkId);
  if (inNetwork.length === 0) return attachments.some(({ networkId }) => networkId === undefined);
  // The runtime may still show the endpoint of a stop that is under way.
  return inNetwork.some(({ endpoint }) => endpoint === undefined || endpoint.id === use.id);
}
