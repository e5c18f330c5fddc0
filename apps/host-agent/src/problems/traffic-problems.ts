// The clients that this host turns away: by the policy, or because a port lacks their family.

import { networkInterfaces } from 'node:os';
import type { Time } from '@skein/basics';
import type { Share } from '@skein/contracts';
import { report, type Report } from '@skein/problems';
import { flowPortText, flowsByService, formatPort, peerText, type Flow } from '@skein/share';
import type { FlowCollector } from '../flows/flow-collector';

/** A client that still needs the connection has tried again within this time. */
const recentMs = 60_000;
/** A container that has just started may be refused until its labels are known. */
const repeatedMs = 4_000;

export class DeniedConnections {
  /** By network: its rules, and since when it has them. A refusal before that says nothing. */
  #rules = new Map<string, { readonly text: string; readonly since: number }>();
  /** By network, client, port and server: when its present series of refusals began. */
  #begun = new Map<string, number>();

  constructor(
    private readonly flows: Pick<FlowCollector, 'deniedSince'>,
    private readonly time: Pick<Time, 'wallMs'>,
  ) {}

  problems({ networks, rules = [] }: Share): Report[] {
    const now = this.time.wallMs();
    const before = { rules: this.#rules, begun: this.#begun };
    this.#rules = new Map();
    this.#begun = new Map();
    return networks
      .filter(({ policy }) => policy === 'deny')
      .flatMap(({ id, name: network }) => {
        const text = JSON.stringify(rules.filter(({ networkId }) => networkId === id));
        const known = before.rules.get(id) ?? { text, since: 0 };
        const since = known.text === text ? known.since : now;
        this.#rules.set(id, { text, since });
        const denied = this.flows.deniedSince(id, Math.max(since, now - recentMs));
        return flowsByService(denied.filter(isOfApplication)).map((flow) => {
          const values = {
            from: peerText(flow.from),
            port: flowPortText(flow),
            to: peerText(flow.to),
          };
          const key = [id, ...Object.values(values)].join(' ');
          const begun = before.begun.get(key) ?? flow.lastAt;
          this.#begun.set(key, begun);
          const isRepeated = flow.lastAt - begun >= repeatedMs;
          return report('connection_denied', values, { network, name: flow.from.name }, isRepeated);
        });
      });
  }
}

/** Anybody may knock at a published port, and the kernel sends multicast by itself. */
function isOfApplication({ from, to }: Flow): boolean {
  return from.kind === 'endpoint' && to.kind !== 'multicast' && to.kind !== 'unknown';
}

/** Names the published ports that IPv6 clients would reach this host for, and not get. */
export function ipv6Problems({ networks, services = [] }: Share, vtep: string): Report[] {
  const withoutIpv6 = networks.filter(({ subnets }) =>
    subnets.every(({ cidr }) => !cidr.includes(':')),
  );
  const problems = services.flatMap(({ networkId, name, ports = [], backends }) => {
    const network = withoutIpv6.find(({ id }) => id === networkId)?.name;
    const refusing = ports.filter(({ address }) => address === undefined);
    if (network === undefined || refusing.length === 0 || backends.length === 0) return [];
    const values = { ports: refusing.map(formatPort).join(', '), name };
    return report('port_refuses_ipv6', values, { network, name });
  });
  return problems.length > 0 && hasIpv6Clients(vtep) ? problems : [];
}

/** Private addresses count only on the card of the underlay: bridges and VPNs have such too. */
function hasIpv6Clients(vtep: string): boolean {
  return Object.values(networkInterfaces()).some((own = []) => {
    const usable = own.some(({ address }) => address === vtep) ? /^([23].|f[cd])..:/ : /^[23]...:/;
    return own.some(({ address }) => usable.test(address));
  });
}
