// Tells which flows of a network leave through egress hosts.

import { withoutPrefix } from '@skein/ip';
import { egressRouteTo, hasEgress, prefixOfPeer, selectorKey, type Flow } from '@skein/share';
import type { NetworkEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';

export function withViaHosts(view: FreshView, network: NetworkEntry, flow: Flow): Flow {
  const { from, to, verdict } = flow;
  const isOutbound = from.kind === 'endpoint' && to.kind === 'outside' && verdict !== 'denied';
  if (!isOutbound || !hasEgress(network)) return flow;
  const endpoint = view.endpointNamed(network.id, from.name);
  const { name, service = name } = from;
  const selectors = endpoint
    ? view.state.selectorsOf(endpoint)
    : [selectorKey({ name }), selectorKey({ service })];
  const address = withoutPrefix(prefixOfPeer(to));
  if (endpoint && view.state.host(endpoint.host)?.vtep === address) return flow;
  const [, route] = egressRouteTo(network, address, selectors) ?? [];
  return route ? { ...flow, viaHosts: route.hosts } : flow;
}
