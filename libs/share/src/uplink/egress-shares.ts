// Which hosts are egress hosts of a network, and what they learn. One without endpoints there gets
// the network's subnets, the prefixes that it serves, and the hosts that may send to it (P5).

import type { HostFact, NetworkFact } from '../facts';
import type { HostState } from '../host-state';
import type { SharedNetwork } from '../item-schemas';
import type { NetworkState } from '../network-state';
import { lackedForPorts } from '../services/entry-hosts';
import type { TouchedByHost } from '../touched';
import type { PeerShares } from '../tunnel/peer-shares';
import { usesTunnel } from '../tunnel/tunnel';
import { egressHostsOf, type EgressRoutes } from './egress-routes';

interface States {
  readonly peers: PeerShares;
  readonly hostOf: (id: string) => HostFact | undefined;
  readonly host: (id: string) => HostState;
  readonly network: (id: string) => NetworkState;
}

interface Sides {
  readonly egress: readonly string[];
  readonly clients: readonly string[];
}

/** Returns the features that a host needs to be an egress host of the network, and lacks. */
export function lackedForEgress(host: HostFact, network: NetworkFact) {
  const ofNetwork = lackedForPorts(host, network).filter(
    (feature) => feature === 'ipv6' || feature === 'encryption',
  );
  return host.features?.includes('egress') ? ofNetwork : (['egress', ...ofNetwork] as const);
}

/** The fields that an egress host gets if it has no endpoints in the network. */
export function egressFields(
  { egressRoutes = {}, fastPath }: SharedNetwork,
  hostId: string,
  clients: Iterable<string>,
): Partial<SharedNetwork> {
  const served = Object.entries(egressRoutes)
    .filter(([, { hosts }]) => hosts.includes(hostId))
    .map(([prefix, { source }]) => [prefix, { hosts: [hostId], ...(source && { source }) }]);
  return {
    outbound: true,
    ...(fastPath && { fastPath }),
    egressRoutes: Object.fromEntries(served) as EgressRoutes,
    egressClients: [...clients].sort(),
  };
}

export class EgressShares {
  /** By network, for those with such routes. */
  readonly #sides = new Map<string, Sides>();

  constructor(private readonly states: States) {}

  /** Returns the networks whose routes name the host, whether or not it can serve them. */
  networksNaming(hostId: string): string[] {
    return [...this.#sides.keys()].filter((id) =>
      egressHostsOf(this.states.network(id).record ?? {}).includes(hostId),
    );
  }

  /** Call at the end of a step. Returns true if the network has other egress hosts now. */
  settle(networkId: string, touched?: TouchedByHost): boolean {
    const { peers, hostOf } = this.states;
    const { record, hosts } = this.states.network(networkId);
    const before = this.#sides.get(networkId) ?? { egress: [], clients: [] };
    if (record?.egressRoutes === undefined && !this.#sides.delete(networkId)) return false;
    const canServe = (id: string): boolean => {
      const host = hostOf(id);
      return !!host && !!record && lackedForEgress(host, record).length === 0;
    };
    const egress = egressHostsOf(record ?? {}).filter(canServe);
    const clients = egress.length === 0 ? [] : [...hosts.withAddresses];
    if (record?.egressRoutes !== undefined) this.#sides.set(networkId, { egress, clients });
    const [left, right] = usesTunnel(record ?? {}) ? [egress, clients] : [[], []];
    peers.setGroup(`egress ${networkId}`, left, right, touched);
    const hasOtherHosts = egress.join() !== before.egress.join();
    if (!hasOtherHosts && clients.join() === before.clients.join()) return false;
    // The new pairs come first, so that a pair which stays is never touched.
    this.#pair('meet', networkId, { egress, clients }, touched);
    this.#pair('part', networkId, before, touched);
    return hasOtherHosts;
  }

  #pair(verb: 'meet' | 'part', networkId: string, sides: Sides, touched?: TouchedByHost): void {
    const { hosts } = this.states.network(networkId);
    for (const id of sides.egress) {
      const egress = this.states.host(id);
      hosts.change(id, 'egress', verb === 'meet' ? 1 : -1);
      egress.egressNetworks[hosts.withEgress.has(id) ? 'add' : 'delete'](networkId);
      touched?.touch(id, 'networks', networkId);
      for (const clientId of sides.clients) {
        const client = this.states.host(clientId);
        egress[verb](client, touched);
        client[verb](egress, touched);
      }
    }
  }
}
