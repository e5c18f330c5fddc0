// Refuses the connections that containers of a network with `deny` open through Docker's own
// bridge, which they have for the ports of `docker run -p`. Replies pass. The guard knows a
// container by its port on that bridge, since a program with raw sockets can use any address.

import { hostNetns, markText, type KernelObject, type MappedAddress } from '@skein/kernel';
import { priorities } from '../marks';
import { tags } from '../overlay/underlay-rules';
import { elementIn, filterChain, setsIn, tableWith } from '../tables';

/**
 * The name of Docker's network. Its device has that name too, unless an operator has created it.
 */
export const dockerBridge = 'docker_gwbridge';
export const bridgeGuardPurpose = 'confinement';

/** It has the names of ports, which Docker chooses at random. */
export interface BridgeGuard {
  readonly device?: string | undefined;
  readonly mapped?: readonly MappedAddress[];
  readonly closed: readonly string[];
  /**
   * Set while a container must be closed: the ports that are known to belong to no such container.
   * New connections from all other ports are dropped. It is never empty.
   */
  readonly earlier?: readonly string[] | undefined;
}

export function bridgeGuardTables(netnsPrefix: string): [bridge: string, inet: string] {
  return [`bridge ${netnsPrefix}confined`, `inet ${netnsPrefix}confined`];
}

/** Forwarding overwrites a packet's priority, and before Linux 5.9 no earlier hook can reject. */
const refused = markText(0x534b_0001);

/** Only the family `bridge` sees the port, and only `inet` has connection tracking everywhere. */
const tagging = `iifname @sk-closed-ports meta priority set ${tags.confined} accept`;
const holding = `iifname != @sk-earlier-ports meta priority set ${tags.unclassified}`;
const sorting = (device: string): string[] => [
  `iifname != "${device}" accept`,
  'ct direction reply accept',
  'icmpv6 type 135-136 ip6 hoplimit 255 fib daddr type != unicast accept',
  `meta priority ${tags.unclassified} drop`,
  `meta priority ${tags.confined} meta mark set ${refused}`,
];
const refusing = (device: string): string[] => [
  `meta mark ${refused} iifname "${device}" meta l4proto tcp reject with tcp reset`,
  `meta mark ${refused} iifname "${device}" reject with icmpx type admin-prohibited`,
];

export function bridgeGuardObjects(
  { device = dockerBridge, closed, earlier }: BridgeGuard,
  netnsPrefix: string,
): KernelObject[] {
  if (closed.length === 0 && earlier === undefined) return [];
  const own = { netns: hostNetns, purpose: bridgeGuardPurpose, protects: 'nothing' } as const;
  const [bridge, inet] = bridgeGuardTables(netnsPrefix);
  const frames = { ...own, table: bridge };
  const packets = { ...own, table: inet };
  const setOf = (set: string, ports: readonly string[] = []): KernelObject[] => [
    ...setsIn(frames, { [set]: 'ifname' }),
    ...ports.map((port) => elementIn(frames, set, port)),
  ];
  const tagRules = earlier ? [tagging, holding] : [tagging];
  return [
    ...tableWith(frames, { prerouting: filterChain(priorities.bridge, tagRules) }),
    ...setOf('sk-closed-ports', closed),
    ...setOf('sk-earlier-ports', earlier),
    ...tableWith(packets, {
      prerouting: filterChain(priorities.afterNat, sorting(device)),
      input: filterChain(priorities.raw, refusing(device)),
      forward: filterChain(priorities.raw, refusing(device)),
    }),
  ];
}

/** Returns the guard that an earlier agent has left in the host's namespace. */
export function bridgeGuardIn(found: readonly KernelObject[]): BridgeGuard {
  const portsIn = (set: string): string[] =>
    found.flatMap((object) => (object.kind === 'element' && object.set === set ? object.key : []));
  const earlier = portsIn('sk-earlier-ports');
  const rules = found.flatMap((object) =>
    object.kind === 'chain' && object.table.endsWith('confined') ? object.rules : [],
  );
  const device = /^iifname != "(.+)" accept$/m.exec(rules.join('\n'))?.[1];
  return {
    device,
    closed: portsIn('sk-closed-ports'),
    earlier: earlier.length > 0 ? earlier : undefined,
  };
}
