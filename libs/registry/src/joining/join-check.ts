// Tells a machine before it joins whether its registration would be refused, and what it should know of the cluster. Changes nothing.

import {
  featuresOf,
  type checkJoinContract,
  type ParsedRequestOf,
  type ReplyOf,
} from '@skein/contracts';
import { cidr, overlaps } from '@skein/ip';
import type { RequestContext } from '@skein/messaging';
import { isIndirect } from '@skein/share';
import type { Domain } from '../domain';
import { isOnInternet } from '../hosts/public-paths';

/** Enough to see whether a firewall blocks gossip. */
const maxPeers = 3;
const maxOverlaps = 20;

export async function checkNewHost(
  domain: Pick<Domain, 'registry' | 'view' | 'isEncryptionRefused'>,
  request: ParsedRequestOf<typeof checkJoinContract>,
  context: RequestContext,
): Promise<ReplyOf<typeof checkJoinContract>> {
  const { registry, view, isEncryptionRefused } = domain;
  const { host, vtep, publicAddress, bootId = '', routes = [] } = request;
  await registry.demandWelcome({ id: host, name: host, vtep, publicAddress, bootId }, context);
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
  const isPublic = isOnInternet({ vtep, publicAddress }) && !(await isEncryptionRefused());
  const placed = { vtep, publicAddress, ...(isPublic && { publicPaths: 'encrypted' as const }) };
  const near = up.filter((other) =>
    publicAddress === undefined
      ? !isIndirect(placed, other)
      : other.publicAddress === publicAddress,
  );
  return {
    ...(up.some((other) => isIndirect(placed, other)) && { needsTunnel: true }),
    peers: near
      .slice(0, maxPeers)
      .map((peer) => ({ host: peer.id, gossip: peer.gossip, publicAddress: peer.publicAddress })),
    ...(lacking.length > 0 && {
      hostsWithoutTunnel: lacking.slice(0, maxPeers).map(({ name }) => name),
    }),
    overlaps: clashes.slice(0, maxOverlaps),
  };
}
