// Frames of this host's networks are accepted only from the VTEPs of their members: the hosts with endpoints in them. Frames of other VNIs
// on the same port pass. The rules that all networks share are in underlay-rules.ts.

import { countersIn, hostNetns, type Chain, type KernelObject } from '@skein/kernel';
import { hexOf } from '../address-text';
import type { Feature, OverlaySettings } from '../share';
import { dropStranger, families, familyOf, hooks, tags, underlayRules } from './underlay-rules';

/** Agents of other clusters on this host have another prefix. */
export const memberTable = (netnsPrefix: string): string => `inet ${netnsPrefix}members`;

export const memberFilter: Feature = (part, settings) => {
  if (part.type === 'host') return ofHost(part.vnis, settings);
  if (part.type === 'network') return ofNetwork(part.network.vni, settings);
  if (part.type !== 'member') return [];
  const own = inTable('member', settings);
  const { vni } = part.network;
  const { vtep } = part.host;
  const { name, peers } = familyOf(vtep);
  const counter = `from-${vni}-${hexOf(vtep)}`;
  return [
    { kind: 'counter', ...own, name: counter },
    { kind: 'element', ...own, set: `${name}-${vni}`, key: vtep, counter },
    { kind: 'element', ...own, set: peers, key: vtep },
  ];
};

/** Traffic from a member since it was accepted. */
export interface Received {
  readonly vni: number;
  readonly vtep: string;
  readonly frames: number;
  /** Size in the underlay, including the overlay's headers. */
  readonly bytes: number;
}

/** From the objects that were found in the host's namespace. */
export function receivedIn(found: readonly KernelObject[]): Received[] {
  const counters = countersIn(found);
  return found.flatMap((object) => {
    if (object.kind !== 'element' || object.counter === undefined) return [];
    const { packets: frames = 0, bytes = 0 } = counters.get(object.counter) ?? {};
    return { vni: Number(object.set.split('-')[1]), vtep: object.key, frames, bytes };
  });
}

/** Packets that the filter has dropped since it was created. */
export function strangersIn(found: readonly KernelObject[]): number {
  return countersIn(found).get('strangers')?.packets ?? 0;
}

function inTable(purpose: string, { netnsPrefix }: OverlaySettings) {
  return { netns: hostNetns, purpose, table: memberTable(netnsPrefix) };
}

/** Position of the VNI: after eight bytes of UDP header and VXLAN's flags and reserved bits (RFC 7348 §5). */
const vniBits = '@th,96,24';

function ofHost(vnis: readonly number[], settings: OverlaySettings): KernelObject[] {
  const { vtep, vxlanPort } = settings;
  const own = inTable('underlay', settings);
  const chains = {
    ...underlayRules(vtep, vxlanPort),
    vxlan: [`${vniBits} vmap { ${vnis.map((vni) => `${vni} : goto vni${vni}`).join(', ')} }`],
    vnis: [`${vniBits} { ${vnis.join(', ')} } ${dropStranger}`],
  };
  return [
    { kind: 'table', ...own },
    { kind: 'counter', ...own, name: 'strangers' },
    // A peer stays when it leaves the host's networks: its agent may be away, so that it still accepts this host.
    ...families.map(({ peers, type }): KernelObject => ({
      kind: 'set',
      ...own,
      name: peers,
      type,
      keepsElements: true,
    })),
    { kind: 'element', ...own, set: familyOf(vtep).peers, key: vtep },
    ...Object.entries(chains).map(([name, rules]): Chain => {
      const priority = hooks[name];
      const hook =
        priority === undefined ? undefined : { type: 'filter', name, priority, policy: 'accept' };
      return { kind: 'chain', ...own, name, rules, ...(hook && { hook }) };
    }),
  ];
}

/**
 * One map for each address family, from a member's address to its counter. A single set of addresses and VNIs would need nftables 1.0.3,
 * and Linux 5.7 for counting its elements.
 */
function ofNetwork(vni: number, settings: OverlaySettings): KernelObject[] {
  const own = inTable('vni', settings);
  const accept = `meta priority set ${tags.accepted} accept`;
  const rules = families.map(
    ({ name, header }) => `counter name ${header} saddr map @${name}-${vni} ${accept}`,
  );
  return [
    ...families.map(({ name, type }): KernelObject => ({
      kind: 'set',
      ...own,
      name: `${name}-${vni}`,
      type: `${type} : counter`,
    })),
    { kind: 'chain', ...own, name: `vni${vni}`, rules: [...rules, dropStranger] },
  ];
}
