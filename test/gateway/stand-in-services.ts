// Real managers, and simulated services in place of registry and ipam, for tests of the gateway
// alone. Those use the real contracts, and keep just enough state to answer.

import {
  clusterStatusContract,
  createEndpointsContract,
  createNetworkContract,
  eventsContract,
  getNetworkContract,
  listEndpointsContract,
  listExclusionsContract,
  listHostsContract,
  listProblemsContract,
  listNetworksContract,
  networkCreatedEvent,
  reachabilityContract,
  SkeinError,
  trafficContract,
  type EndpointSpec,
  type HistoryEvent,
  type NetworkView,
} from '@skein/contracts';
import type { Environment, ProcessCluster } from '@skein/harness';
import { type Messenger } from '@skein/messaging';
import { withOptions } from '@skein/share';
import { eventually } from '@skein/waiting';

export interface StandIns {
  readonly messenger: Messenger;
  /** Requests that have reached a service, by request id and verb. */
  readonly seen: { requestId: string; verb: string }[];
  happen(type: string, networkId: string): HistoryEvent;
}

export function startManager(
  nats: ProcessCluster,
  id: string,
  settings: Environment,
): Promise<void> {
  const encrypted = { SKEIN_ENCRYPTION: 'keyfile', SKEIN_KEY_FILE: `${nats.dataDir(id)}.key` };
  return nats.service('consensus', id, { SKEIN_CLUSTER_ID: 'c1', ...encrypted, ...settings });
}

export async function startStandIns(nats: ProcessCluster, managers = ['m1']): Promise<StandIns> {
  const messenger = await nats.connect({ name: 'stand-ins' });
  await Promise.all(
    managers.map((id) => startManager(nats, id, { SKEIN_VOTERS: managers.join() })),
  );
  await eventually(() => messenger.request(clusterStatusContract, {}));
  const seen: StandIns['seen'] = [];
  const events: HistoryEvent[] = [];
  const networks = new Map<string, NetworkView>();
  let revision = 10;

  const happen = (type: string, networkId: string): HistoryEvent => {
    revision += 1;
    const event = { revision, position: 0, at: 1_000, type, subject: networkId, body: {} };
    events.push(event);
    messenger.publishEvent(networkCreatedEvent, { revision, at: 1_000, networkId, name: 'n' });
    return event;
  };

  const fault = { code: 'sandbox_not_found', message: 'no such namespace' };
  const attached = (spec: EndpointSpec, id: string, request: string) => ({
    id,
    networkId: 'n1',
    network: 'web',
    host: spec.host,
    name: spec.name ?? id,
    aliases: [],
    addresses: ['10.1.0.2/24'],
    mac: '02:42:0a:01:00:02',
    labels: {},
    created: { request, at: 1_000 },
    state: 'live' as const,
    revision,
  });

  messenger.serve(createNetworkContract, (spec, { requestId }) => {
    seen.push({ requestId, verb: 'create-network' });
    if ([...networks.values()].some((network) => network.name === spec.name)) {
      throw new SkeinError('network_name_taken', `'${spec.name}' is taken`, {
        field: 'name',
        facts: { network: 'n1' },
      });
    }
    const { subnets: _asked, families: _families, vni = 1, mtu: _mtu, ...others } = spec;
    const { allowOverlap: _overlap, ...rest } = others;
    const id = `n${networks.size + 1}`;
    const subnets = [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }];
    const network = {
      ...withOptions(rest, spec),
      id,
      vni,
      subnets,
      created: { request: requestId, at: 1_000 },
    };
    happen('network.created', id);
    networks.set(id, { ...network, revision, endpoints: 0, hosts: [] });
    return { network, revision };
  });
  messenger.serve(getNetworkContract, ({ network }) => {
    const found = [...networks.values()].find(({ id, name }) => id === network || name === network);
    if (found === undefined) throw new SkeinError('network_not_found', `no network '${network}'`);
    return found;
  });
  messenger.serve(listNetworksContract, ({ cursor }) => {
    // One network per page.
    const at = Number(cursor ?? 0);
    const all = [...networks.values()];
    const more = at + 1 < all.length ? { cursor: String(at + 1) } : {};
    return { networks: all.slice(at, at + 1), ...more, revision };
  });
  messenger.serve(listExclusionsContract, () => ({ exclusions: [], revision }));
  messenger.serve(listProblemsContract, () => ({ problems: [], revision }));
  messenger.serve(listHostsContract, () => ({ hosts: [], revision }));
  messenger.serve(reachabilityContract, () => ({ hosts: [], pairs: [], revision }));
  messenger.serve(trafficContract, () => ({ silent: [], ways: [], revision }));
  messenger.serve(listEndpointsContract, () => ({ endpoints: [], revision }));
  messenger.serve(eventsContract, ({ from, prefix = '', limit }) => ({
    events: events
      .filter((event) => event.revision >= from && event.type.startsWith(prefix))
      .slice(0, limit),
    revision,
  }));
  messenger.serve(createEndpointsContract, ({ endpoints }, { requestId }) => {
    const taken = endpoints.findIndex((spec) => spec.addresses?.includes('10.1.0.5'));
    if (taken >= 0) {
      throw new SkeinError('address_taken', '10.1.0.5 has a holder', {
        field: `requests.${taken}.addresses.0`,
      });
    }
    seen.push({ requestId, verb: 'create-endpoints' });
    happen('endpoint.attached', 'n1');
    return {
      endpoints: endpoints.map((spec, index) => attached(spec, `e${index}`, requestId)),
      revision,
      behind: ['h3'],
      faults: [{ endpointId: 'e0', ...fault }],
    };
  });
  await messenger.flush();
  return { messenger, seen, happen };
}
