// Finds the full name, such as `db.shop.user-alice`, for the short name of a rootless container.

import { givenNames, userDomain } from '@skein/share';
import type { Zone } from './zone';
import { namesByShortForm, type NamedEndpoint } from './zone-index';

/** Returns what the name means within the project of a rootless client, or else within its user. */
export function ownFullName(
  name: string,
  zones: readonly Zone[],
  client: NamedEndpoint | undefined,
): string | undefined {
  if (client?.user === undefined) return undefined;
  const service = givenNames(client).service ?? client.oneOffOf;
  const ofProject = service === undefined ? [] : [service.slice(service.indexOf('.') + 1)];
  for (const domain of [...ofProject, userDomain(client.user)]) {
    for (const zone of zones) {
      const candidates = zone.readingsOf(name, {}).map((reading) => `${reading}.${domain}`);
      const full = candidates.find((candidate) => zone.ownersOf(candidate, {}).length > 0);
      if (full !== undefined) return `${full}.${zone.name}`;
    }
  }
  return undefined;
}

/**
 * For a name that no container, service or record has. Invariant (P16): a short name answers only
 * its own user, and leads nowhere if it has two meanings.
 */
export function onlyFullName(
  name: string,
  zones: readonly Zone[],
  client: NamedEndpoint | undefined,
): string | undefined {
  if (client?.user === undefined) return undefined;
  const bearers = zones
    .flatMap((zone) => zone.withShortName(name))
    .filter(({ user }) => user === client.user);
  const [full, second] = new Set(bearers.map((own) => namesByShortForm(givenNames(own)).get(name)));
  return second === undefined ? full : undefined;
}
