// A network's probe: a bridge port whose other end stays in the network's namespace, with a MAC and an address of this
// host. With it, agents can reach each other in the overlay the same way as endpoints do.

import { address, formatAddress } from '@skein/ip';
import type { KernelObject } from '@skein/kernel';
import { hash32 } from '../names';
import type { Feature } from '../share';
import { portOf, remoteRows, transitMtu } from './overlay';

/** The bridge port, and the end that has the address. */
export const probePort = 'probe0';
export const probeDevice = 'probe1';

/** No container needs the objects with this purpose. */
export const probePurpose = 'probe';

/** Unique local addresses for probes. Users' subnets must not overlap this prefix. */
export const probePrefix = 'fd53:6b65:6970:1::/64';

export const probes: Feature = (item, { self, hasProbes }) => {
  if (hasProbes !== true) return [];
  if (item.type === 'member') {
    const other = probeOf(item.host.id);
    const own = { netns: item.netns, purpose: probePurpose };
    return remoteRows(item, other.mac, []).flatMap((row): KernelObject[] => [
      { ...row, ...own },
      // The entry cannot be on the bridge, which has no IPv6 if the network's MTU is small.
      { kind: 'neighbor', ...own, device: probeDevice, otherEndOf: probePort, ...other },
    ]);
  }
  if (item.type !== 'network') return [];
  const { netns } = item;
  const mtu = transitMtu;
  const { mac, address: bare } = probeOf(self);
  const own = { netns, purpose: probePurpose };
  const peer = { netns, name: probeDevice, mac };
  const end = {
    mac,
    mtu,
    isUp: true,
    addresses: [`${bare}/64`],
    routes: [{ prefix: probePrefix }],
  };
  return [
    { kind: 'link', ...own, type: 'veth', name: probePort, mtu, peer },
    { kind: 'interface', ...own, device: probePort, sandbox: netns, ...end },
    { ...portOf(netns, probePort), ...own },
    { kind: 'fdb', ...own, mac, port: probePort },
  ];
};

export interface Probe {
  readonly mac: string;
  /** Canonical text, without prefix length. */
  readonly address: string;
}

/** The same in each network. `06` is locally administered and used for nothing else. */
export function probeOf(hostId: string): Probe {
  const high = hash32(hostId).toString(16).padStart(8, '0');
  const low = hash32(hostId, 0x9747b28c).toString(16).padStart(8, '0');
  const groups = `${high}${low}`.match(/.{4}/g) ?? [];
  const pairs = `${high}${low.slice(-2)}`.match(/../g) ?? [];
  return {
    mac: ['06', ...pairs].join(':'),
    address: formatAddress(address(`fd53:6b65:6970:1:${groups.join(':')}`)),
  };
}
