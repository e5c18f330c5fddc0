// Tells a machine before it joins whether its registration would be refused, and what it should know of the cluster. Changes nothing.

import {
  featuresOf,
  type checkJoinContract,
  type ParsedRequestOf,
  type ReplyOf,
} from '@skein/contracts';
import { cidr, overlaps } from '@skein/ip';
import type { RequestContext } from '@skein/messaging';
import type { Domain } from '../domain';
import { isOnInternet } from '../hosts/public-paths';

/** Enough to see whether a firewall blocks gossip. */
const maxPeers = 3;
const maxOverlaps = 20;

export async function checkNewHost(
  domain: Pick<Domain, 'registry' | 'view' | 'isEncryptionRefused'>,
  { host, vtep, bootId = '', routes = [] }: ParsedRequestOf<typeof checkJoinContract>,
  context: RequestContext,
): Promise<ReplyOf<typeof checkJoinContract>> {
  const { registry, view, isEncryptionRefused } = domain;
  await registry.demandWelcome({ id: host, name: host, vtep, bootId }, context);
  const up = view.state.hosts().filter(({ id, state }) => state === 'up' && id !== host);
  const lacking = up.filter((other) => !featuresOf(other).includes('encryption'));
  const routed = routes.map((route) => ({ route, prefix: cidr(route) }));
  const clashes = view.state.networks().flatMap(({ name: network, subnets }) =>
    subnets.flatMap((subnet) => {
      const own = cidr(subnet.cidr);
      return routed.flatMap(({ route, prefix }) =>
        overlaps(own, prefix) ? { network, route } : [],
      );
    }),
  );
  const isAnyPublic = up.length > 0 && [{ vtep }, ...up].some(isOnInternet);
  return {
    ...(isAnyPublic && !(await isEncryptionRefused()) && { needsTunnel: true }),
    peers: up
      .slice(0, maxPeers)
      .map(({ id, gossip, publicAddress }) => ({ host: id, gossip, publicAddress })),
    ...(lacking.length > 0 && {
      hostsWithoutTunnel: lacking.slice(0, maxPeers).map(({ name }) => name),
    }),
    overlaps: clashes.slice(0, maxOverlaps),
  };
}
