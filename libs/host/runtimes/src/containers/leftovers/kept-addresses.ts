// Finds the kept addresses that no container will ask for again. Pure.

import type { OwnEndpoint } from '@skein/agent';
import type { ListedContainer } from '../container';

/** Their container has been removed, has left the network, or runs there with other addresses. */
export function withoutFuture(
  stopped: readonly OwnEndpoint[],
  containers: readonly ListedContainer[],
): OwnEndpoint[] {
  return stopped.filter((use) => !containers.some((container) => mayReturn(container, use)));
}

function mayReturn({ id, name, attachments }: ListedContainer, use: OwnEndpoint): boolean {
  if (id !== use.container?.id && name !== use.container?.name) return false;
  const inNetwork = attachments.filter(({ networkId }) => networkId === use.networkId);
  if (inNetwork.length === 0) return attachments.some(({ networkId }) => networkId === undefined);
  // The runtime may still show the endpoint of a stop that is under way.
  return inNetwork.some(({ endpoint }) => endpoint === undefined || endpoint.id === use.id);
}
