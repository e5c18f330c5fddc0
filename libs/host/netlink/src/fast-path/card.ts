// Decides whether the fast path may run on the host's card. Asked in the calling thread.

import { inspect } from '../inspect';
import { ownNamespace } from '../libc';
import type { UnderlayLink } from '../underlay-link';
import { ingressQdisc } from './traffic-control';

/** `auto`: only on the kinds of cards on which it is tested. */
export type CardSetting = 'auto' | boolean;

const macLength = '00:00:00:00:00:00'.length;
const largestPacketBytes = 65_535;

/** Returns why packets of other hosts must pass the VXLAN device, or undefined if they need not. */
export async function cardRefusal(
  link: UnderlayLink | null,
  vtep: string,
  setting: CardSetting,
): Promise<string | undefined> {
  if (setting === false) return 'SKEIN_FAST_PATH_CARD is false';
  // The cache sends no UDP checksum, which VXLAN over IPv6 demands.
  if (vtep.includes(':')) return 'the hosts talk to each other over IPv6';
  if (link === null || link.devices.length === 0 || link.mac.length !== macLength)
    return 'the tunnel address is not on an Ethernet device';
  // Some drivers drop packets that eBPF has encapsulated.
  if (setting === 'auto' && link.type !== 'veth' && link.bus !== 'virtio')
    return `it is tested only on virtio and veth. To try it on ${link.name}, set SKEIN_FAST_PATH_CARD=true`;
  // The kernel does not count the segments of a packet that eBPF has encapsulated.
  const limited = link.devices.find(({ tsoMaxBytes }) => tsoMaxBytes < largestPacketBytes);
  if (limited !== undefined)
    return `it would exceed gso_max_segs or tso_max_size of ${limited.name}`;
  // The cache runs before those filters, so they would miss its packets.
  const qdisc = await inspect(ownNamespace, async (host) => ingressQdisc(host, link.index));
  return qdisc === undefined ? undefined : `another program filters ${link.name} with tc`;
}
