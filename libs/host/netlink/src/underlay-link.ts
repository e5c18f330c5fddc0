// The host's link with the tunnel address: its MTU, and how large the packets are that it takes before segmentation. Asked in the calling
// thread.

import { address, formatAddress } from '@skein/ip';
import { getAddresses, parseAddress } from './address-messages';
import { inspect } from './inspect';
import { ownNamespace } from './libc';
import { loopbackIndex, setLink, type FoundLink } from './link-messages';
import type { OpenNamespace } from './open-namespace';

export interface UnderlayLink extends Pick<
  FoundLink,
  'index' | 'name' | 'type' | 'bus' | 'mac' | 'mtu'
> {
  /** The devices that its packets pass, the network cards first. Empty if the routes decide that, as for an address on `lo`. */
  readonly devices: readonly UnderlayDevice[];
}

export type UnderlayDevice = Pick<FoundLink, 'name' | 'gsoMaxBytes' | 'tsoMaxBytes'>;

/** Null if no link has this address, or if that could not be read. */
export function underlayLinkOf(ip: string): Promise<UnderlayLink | null> {
  return inspect(ownNamespace, async (host) => {
    const wanted = `${formatAddress(address(ip))}/`;
    const all = await host.socket.list(getAddresses, parseAddress);
    const found = all.find((each) => each.address.startsWith(wanted));
    const link = found && host.link(found.index);
    if (link === undefined) return null;
    const sends = link.index !== loopbackIndex && link.type !== 'dummy';
    return { ...link, devices: sends ? await withLowerDevices(host, link) : [] };
  }).catch(() => null);
}

async function withLowerDevices(host: OpenNamespace, link: FoundLink): Promise<FoundLink[]> {
  const devices: FoundLink[] = [];
  for (const lower of await lowerDevices(host, link)) {
    devices.push(...(await withLowerDevices(host, lower)));
  }
  return [...devices, link];
}

/** The members of a bond or a bridge, or the parent of a VLAN. */
async function lowerDevices(host: OpenNamespace, link: FoundLink): Promise<FoundLink[]> {
  const { type, index, peerIndex, peerNamespaceId } = link;
  if (type === 'bond' || type === 'team' || type === 'bridge') {
    return (await host.links()).filter(({ masterIndex }) => masterIndex === index);
  }
  const hasParent = type !== 'veth' && peerIndex !== index && peerNamespaceId === undefined;
  // A tunnel without a parent has the index 0 there.
  const parent = hasParent && peerIndex > 0 ? host.link(peerIndex) : undefined;
  return parent === undefined ? [] : [parent];
}

/** Sets the largest packet before segmentation and after reassembly. Throws if the kernel refuses. */
export async function setGsoMaxBytes(
  devices: readonly string[],
  gsoMaxBytes: number,
  netns = ownNamespace,
): Promise<void> {
  const done = await inspect(netns, async ({ socket }) => {
    for (const name of devices) socket.run(setLink(name, { gsoMaxBytes }));
  });
  if (done === null) throw new Error(`${netns} is not a network namespace`);
}
