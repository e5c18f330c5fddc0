// The ways by which containers get past the policy of their network. Their hosts list their links.

import { append } from '@skein/basics';
import {
  hostNames,
  inspectLinksContract,
  maxInspectedEndpoints,
  type ContainerLink,
  type InspectedContainer,
  type ReplyOf,
  type WayOut,
  type waysOutContract,
} from '@skein/contracts';
import { dockerBridge } from '@skein/dataplane';
import type { RequestContext } from '@skein/messaging';
import { containerNameOf, rootlessPortsLabel } from '@skein/share';
import type { Needs } from '../needs';
import type { EndpointEntry, NetworkEntry } from '../state/entries';
import { egressBypasses } from './egress-bypasses';

export type WaysOutOptions = Needs<'view' | 'messenger'>;

/** By id of the endpoint. One is missing if its host has not looked into its container. */
export type Inspections = ReadonlyMap<string, InspectedContainer>;

type Way = Pick<WayOut, 'kind' | 'through' | 'command'> & { readonly advice: string };

/** The list of problems waits little longer than the first. The second allows for a lookup. */
const timeoutsMs = { links: 2_000, routes: 4_000 };
const maxListed = 100;
const maxWays = 20;

export class WaysOut {
  constructor(private readonly options: WaysOutOptions) {}

  async list(reference: string, context: RequestContext): Promise<ReplyOf<typeof waysOutContract>> {
    const { view } = this.options;
    const network = await view.findNetwork(reference, context.deadline);
    const containers = [...view.state.endpointsOf(network.id).values()].filter(isRunning);
    const [inspections, pastEgress] = await Promise.all([
      this.inspect(containers, context),
      egressBypasses(view.state, network, containers, (some, to) =>
        this.inspect(some, context, to),
      ),
    ]);
    const unseen = new Set(containers.flatMap(({ id, host }) => (inspections.has(id) ? [] : host)));
    return {
      network: network.name,
      ways: this.waysOf(network, containers, inspections),
      ...(pastEgress.length > 0 && { pastEgress }),
      silent: [...unseen].map((id) => this.#hostName(id)).sort(),
      olderHosts: [],
    };
  }

  /** With a `target`, which is an address or a domain name, the hosts also tell its routes. */
  async inspect(
    endpoints: readonly EndpointEntry[],
    { requestId }: RequestContext,
    target?: string,
  ): Promise<Inspections> {
    const { view, messenger } = this.options;
    const byHost = new Map<string, string[]>();
    for (const { id, host } of endpoints.filter(isRunning)) append(byHost, host, id);
    const timeoutMs = target === undefined ? timeoutsMs.links : timeoutsMs.routes;
    const asking: Promise<InspectedContainer[]>[] = [];
    for (const [instance, ids] of byHost) {
      if (view.state.host(instance)?.state !== 'up') continue;
      const options = { instance, timeoutMs, requestId };
      for (let at = 0; at < ids.length; at += maxInspectedEndpoints) {
        const endpointIds = ids.slice(at, at + maxInspectedEndpoints);
        const reply = messenger.request(inspectLinksContract, { endpointIds, target }, options);
        const isAsked = ({ endpointId }: InspectedContainer) => endpointIds.includes(endpointId);
        asking.push(reply.then(({ containers }) => containers.filter(isAsked)).catch(() => []));
      }
    }
    return new Map((await Promise.all(asking)).flat().map((found) => [found.endpointId, found]));
  }

  waysOf(
    network: NetworkEntry,
    endpoints: readonly EndpointEntry[],
    inspections: Inspections,
  ): WayOut[] {
    const groups = new Map<string, { way: Way; users: Set<EndpointEntry> }>();
    for (const endpoint of endpoints) {
      const links = inspections.get(endpoint.id)?.links ?? [];
      for (const way of [...links.map((link) => this.#wayOf(network, link)), portsOf(endpoint)]) {
        if (way === undefined) continue;
        const key = `${way.kind} ${way.through}`;
        const users = groups.get(key)?.users ?? new Set<EndpointEntry>();
        groups.set(key, { way, users: users.add(endpoint) });
      }
    }
    const sorted = [...groups].sort(([one], [other]) => (one < other ? -1 : 1));
    return sorted.slice(0, maxWays).map(([, group]) => {
      const { advice, ...way } = group.way;
      const containers = [...group.users]
        .map((endpoint) => ({
          name: containerNameOf(endpoint),
          host: this.#hostName(endpoint.host),
        }))
        .sort((one, other) => (one.name < other.name ? -1 : 1));
      const who = hostNames(containers.map(({ name, host }) => ({ name: `${name} on ${host}` })));
      const detail = `${who} can get past the rules of ${network.name} through ${advice}`;
      const containerCount = group.users.size;
      return { ...way, containers: containers.slice(0, maxListed), containerCount, detail };
    });
  }

  /** Undefined if the link is no way out: it is closed, or a policy `deny` applies to it. */
  #wayOf(network: NetworkEntry, link: ContainerLink): Way | undefined {
    const { state } = this.options.view;
    if (link.endpointId !== undefined) {
      const other = state.network(state.endpoint(link.endpointId)?.networkId ?? '');
      if (other === undefined || other.id === network.id || other.policy === 'deny')
        return undefined;
      const reach = other.outbound === true ? 'the outside' : 'its containers';
      const advice = `network ${other.name}, which leads to ${reach} without a rule. Give it the policy deny too, or disconnect them`;
      return { kind: 'network', through: other.name, advice };
    }
    if (link.isClosed === true) return undefined;
    if (link.bridge === dockerBridge) return throughDockerBridge(network);
    const through = link.bridge ?? link.interface;
    const advice = link.bridge
      ? `the bridge ${through}, which is not Skein's. Disconnect them from that network`
      : `the interface ${through}, which is not Skein's. Unless it is their own tunnel, which runs through Skein, disconnect them from that network`;
    return { kind: 'link', through, advice };
  }

  #hostName(id: string): string {
    return this.options.view.state.host(id)?.name ?? id;
  }
}

export function isRunning(endpoint: Pick<EndpointEntry, 'sandbox' | 'unready'>): boolean {
  return endpoint.sandbox !== undefined && endpoint.unready !== 'stopped';
}

function portsOf({ labels }: EndpointEntry): Way | undefined {
  const advice =
    'the ports of -p, which a rootless Podman serves itself. Use the label skein.publish instead';
  return labels[rootlessPortsLabel] ? { kind: 'rootless_port', through: '-p', advice } : undefined;
}

function throughDockerBridge({ name, confined, internal, outbound, policy }: NetworkEntry): Way {
  const way = { kind: 'docker_bridge', through: dockerBridge };
  const bridge = `Docker's bridge ${dockerBridge}`;
  if (policy !== 'deny' && !internal)
    return { ...way, advice: `${bridge}, until the policy is deny` };
  if (confined || internal)
    return { ...way, advice: `${bridge}, which another of their networks has given them` };
  const command = `skein network update ${name} --confined${outbound ? '' : ' --outbound'}`;
  const advice = `${bridge}. Add rules for their outbound traffic, and then run \`${command}\``;
  return { ...way, command, advice };
}
