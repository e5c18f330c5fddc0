// Routes through egress hosts as people type them.

import { plainValue } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { cidr, formatAddress, parseAddress } from '@skein/ip';
import { deviceOf, isForward, selectorKey, selectsEndpoints } from '../policy/policy';
import type { GroupSelector } from '../policy/policy';
import { parseSelector } from '../policy/policy-text';
import { isSpecialAddress, maxEgressHosts } from './egress-routes';
import type { EgressRoute, WithEgress } from './egress-routes';

/** Returns the selectors of the network's routes, by their keys. */
export function egressGroupsOf({ egressRoutes = {} }: WithEgress): [string, GroupSelector][] {
  const keys = Object.values(egressRoutes).flatMap(({ from = [] }) => from);
  return keys.map((key) => [key, parseSelector(key, 'from') as GroupSelector]);
}

/** Returns the stored form. Throws `invalid_request`. It does not check that the hosts exist. */
export function parseEgressRoute(prefix: string, given: EgressRoute): EgressRoute {
  const words = given.hosts.flatMap((text) => plainValue(text).split(/[\s,]+/));
  const hosts = [...new Set(words.filter((word) => word !== '').map((word) => word.toLowerCase()))];
  if (hosts.length === 0 || hosts.length > maxEgressHosts)
    refuse(`The route to ${prefix} needs 1 to ${maxEgressHosts} egress hosts`);
  if (given.from?.length === 0) refuse(`The route to ${prefix} is for no container`);
  const from = [...new Set(given.from?.map(senderKey) ?? ['any'])].sort();
  return {
    hosts,
    ...(!from.includes('any') && { from }),
    ...(given.source !== undefined && { source: sourceFor(prefix, given.source) }),
  };
}

function senderKey(text: string): string {
  if (/^[^=]*,/.test(text)) refuse(`Give each service of '${text}' separately: repeat --from`);
  const selector = parseSelector(text, 'from');
  const isOfContainers =
    selectsEndpoints(selector) && !isForward(selector) && deviceOf(selector) === undefined;
  if (!isOfContainers)
    refuse(`A route is for containers, not for '${text}': give a service or a name`);
  // Podman tells the labels only after the start, when the first connection may have left.
  if ('labels' in selector)
    refuse(`A route cannot select by label, as in '${text}': give a service or a name`);
  return selectorKey(selector);
}

function sourceFor(prefix: string, text: string): string {
  const parsed = parseAddress(plainValue(text));
  if (!parsed.ok)
    return refuse(`The source '${text}' must be one address, without a prefix length`);
  const source = formatAddress(parsed.value);
  if (parsed.value.family !== cidr(prefix).family)
    refuse(`The source ${source} is not of the address family of ${prefix}`);
  if (parsed.value.value === 0n || isSpecialAddress(source))
    refuse(`The source ${source} is reserved`);
  return source;
}

function refuse(message: string): never {
  throw new SkeinError('invalid_request', message, { field: 'egressRoutes' });
}
