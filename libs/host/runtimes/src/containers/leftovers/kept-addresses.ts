// Finds the kept addresses that no container will ask for again. Pure.

import type { OwnEndpoint } from '@skein/agent';
import { composeLabel, isOneOff } from '@skein/share';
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

/** Returns the uses whose stopped containers have got another name, with that name. */
export function renamed(
  stopped: readonly OwnEndpoint[],
  containers: readonly ListedContainer[],
): { use: OwnEndpoint; name: string }[] {
  const names = new Map(containers.map(({ id, names }) => [id, names.name]));
  return stopped.flatMap((use) => {
    const name = names.get(use.container?.id ?? '');
    const known = use.description?.name;
    return name === undefined || known === undefined || name === known ? [] : { use, name };
  });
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

/**
 * Compose creates a replacement under a temporary name before it removes the old container. The
 * host keeps the service in between (P12).
 */
function isReplacement({ state, names }: ListedContainer, use: OwnEndpoint): boolean {
  const old = { labels: use.description?.labels };
  const isEqual = (key: string): boolean =>
    composeLabel(old, key) !== undefined && composeLabel(old, key) === composeLabel(names, key);
  return state === 'created' && !isOneOff(old) && ['project', 'service'].every(isEqual);
}

function mayReturn(container: ListedContainer, use: OwnEndpoint): boolean {
  const { id, name, attachments } = container;
  const isSame = id === use.container?.id || name === use.container?.name;
  if (!isSame && !isReplacement(container, use)) return false;
  const inNetwork = attachments.filter(({ networkId }) => networkId === use.networkId);
  if (inNetwork.length === 0) return attachments.some(({ networkId }) => networkId === undefined);
  // The runtime may still show the endpoint of a stop that is under way.
  return inNetwork.some(({ endpoint }) => endpoint === undefined || endpoint.id === use.id);
}
