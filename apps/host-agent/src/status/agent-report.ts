// Reports what this host has programmed, dropped and received, for status requests and metrics.

import type { Agent, HostState, Reconciler } from '@skein/agent';
import {
  maxStatusRows,
  type AgentFault,
  type agentStatusContract,
  type agentTrafficContract,
  type ParsedRequestOf,
  type ReplyOf,
  type ShareNetwork,
} from '@skein/contracts';
import { receivedIn, spoofedIn, strangersIn } from '@skein/dataplane';
import type { NetlinkKernel } from '@skein/netlink';
import type { Gossip } from '../membership/gossip';
import type { Prober } from '../probes/prober';
import { statusRows } from './status-rows';

export interface AgentReportOptions extends Pick<HostState, 'hostId' | 'netnsPrefix' | 'current'> {
  readonly status: Agent['status'];
  readonly reconciler: Reconciler;
  readonly kernel: Pick<NetlinkKernel, 'fastCounts'>;
  readonly gossip: Gossip;
  readonly prober: Prober;
}

export class AgentReport {
  constructor(private readonly options: AgentReportOptions) {}

  async status(
    asked: ParsedRequestOf<typeof agentStatusContract>,
  ): Promise<ReplyOf<typeof agentStatusContract>> {
    const { hostId, netnsPrefix, current, status } = this.options;
    const { share } = current;
    const isAsked = ({ id, name }: { id: string; name: string }): boolean =>
      asked.network === undefined || asked.network === id || asked.network === name;
    const networks = share.networks
      .filter(isAsked)
      .map((network) => ({ network, netns: `${netnsPrefix}${network.vni}` }));
    const local = share.endpoints.filter(({ host }) => host === hostId);
    const byNetwork = Map.groupBy(local, ({ networkId }) => networkId);
    return {
      ...status.head,
      networks: networks.map(({ network: { id, name }, netns }) => ({
        id,
        name,
        netns,
        endpoints: byNetwork.get(id)?.length ?? 0,
      })),
      repairs: status.repairs,
      members: this.options.gossip.status(),
      localHealth: this.options.gossip.localHealth,
      faults: this.#faultsIn(networks.map(({ network }) => network)),
      ...(asked.rows ? await this.#kernelStatus(networks, asked.keys) : {}),
    };
  }

  /** Faults of these networks, and of the whole host. */
  #faultsIn(networks: readonly ShareNetwork[]): AgentFault[] {
    const vnis = new Set(networks.map(({ vni }) => vni));
    const ids = new Set(networks.map(({ id }) => id));
    return this.options.status.faults.filter(({ endpointId, vni }) => {
      if (endpointId === undefined) return vni === undefined || vnis.has(vni);
      return ids.has(this.options.current.endpoint(endpointId)?.networkId ?? '');
    });
  }

  /** Received traffic by host and network, from the kernel's counters by VTEP and VNI. */
  async traffic(): Promise<ReplyOf<typeof agentTrafficContract>> {
    const { share } = this.options.current;
    const hosts = new Map(share.hosts.map(({ id, vtep }) => [vtep, id]));
    const networks = new Map(share.networks.map(({ id, vni }) => [vni, id]));
    const found = (await this.options.reconciler.readUnderlays()).flat();
    const from = receivedIn(found, await this.options.kernel.fastCounts()).flatMap(
      ({ vni, vtep, ...received }) => {
        const [host, networkId] = [hosts.get(vtep), networks.get(vni)];
        if (host === undefined || networkId === undefined) return [];
        return [{ host, networkId, ...received }];
      },
    );
    return { host: this.options.hostId, from };
  }

  /** What the fast path has forwarded, for each network that it has served. */
  async fastTraffic(): Promise<{ network: string; packets: number; bytes: number }[]> {
    const counts = await this.options.kernel.fastCounts();
    return this.options.current.share.networks.flatMap(({ name, vni }) => {
      const own = counts.filter((count) => count.vni === vni);
      const sum = (field: 'packets' | 'bytes'): number =>
        own.reduce((total, count) => total + count[field], 0);
      return own.length > 0 ? { network: name, packets: sum('packets'), bytes: sum('bytes') } : [];
    });
  }

  async #kernelStatus(
    networks: readonly { network: ShareNetwork; netns: string }[],
    keys?: readonly string[],
  ) {
    const underlays = await this.options.reconciler.readUnderlays();
    const strangers = underlays.reduce((sum, found) => sum + strangersIn(found), 0);
    const rows = [];
    const dropped: [string, number][] = [];
    for (const { network, netns } of networks) {
      const found = await this.options.reconciler.read(netns);
      rows.push(statusRows(network.id, found, keys));
      dropped.push([network.name, spoofedIn(found)]);
    }
    const asked = new Set(networks.map(({ network: { id } }) => id));
    return {
      rows: rows.flat().slice(0, maxStatusRows),
      ways: this.options.prober.ways().filter(({ networkId }) => asked.has(networkId)),
      dropped: { networks: Object.fromEntries(dropped), strangers },
    };
  }
}
