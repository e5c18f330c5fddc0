// Changes of the committed state, for tests.

import { canonicalJson } from '../src';
import type {
  EndpointFact,
  HostFact,
  NetworkFact,
  PolicyRule,
  PublishedPort,
  ServiceFact,
  Share,
  StateChange,
} from '../src';

export function network(id: string, fields: Partial<NetworkFact> = {}): StateChange {
  const subnets = [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }];
  const record = { id, name: `name-${id}`, vni: 7, internal: false, subnets, ...fields };
  return { kind: 'network', id, record };
}

export function host(id: string, fields: Partial<HostFact> = {}): StateChange {
  const record: HostFact = { id, vtep: '192.0.2.1', underlayMtu: 1500, state: 'up', ...fields };
  return { kind: 'host', id, record };
}

export function endpoint(
  id: string,
  networkId: string,
  hostId: string,
  netns?: string,
  fields: Partial<EndpointFact> = {},
): StateChange {
  const record: EndpointFact = {
    id,
    networkId,
    host: hostId,
    name: id,
    aliases: [],
    addresses: ['10.1.0.2/24'],
    mac: '02:42:0a:01:00:02',
    ...(netns === undefined ? {} : { sandbox: { netns } }),
    ...fields,
  };
  return { kind: 'endpoint', id, record };
}

export function service(
  id: string,
  record: ServiceFact = { addresses: ['10.1.0.9'] },
): StateChange {
  return { kind: 'service', id, record };
}

export function ports(id: string, ...all: PublishedPort[]): StateChange {
  return { kind: 'ports', id, record: { ports: all } };
}

export function policy(id: string, ...rules: PolicyRule[]): StateChange {
  return { kind: 'policy', id, record: { rules, revision: 1 } };
}

export function ids(items: readonly { id: string }[] = []): string[] {
  return items.map((item) => item.id).sort();
}

export function sorted(share: Share): string {
  const byId = (a: { id: string }, b: { id: string }) => (a.id < b.id ? -1 : 1);
  return canonicalJson({
    hosts: share.hosts.toSorted(byId),
    networks: share.networks.toSorted(byId),
    endpoints: share.endpoints.toSorted(byId),
    services: share.services?.toSorted(byId),
    rules: share.rules?.toSorted(byId),
  });
}
