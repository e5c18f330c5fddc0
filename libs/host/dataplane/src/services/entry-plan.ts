// A host leads each published port to an entry address, which it routes into the network's namespace. There the balancer treats it like a
// service address. An entry address is derived from its port, so nothing allocates it, and it never leaves its host.

import { address, addressBytes, addressFromBytes, formatAddress, withoutPrefix } from '@skein/ip';
import type { Family, PortRange } from '@skein/kernel';
import { bindingNumber, type SharedPort } from '@skein/share';
import { canonical } from '../address-text';
import { hash32 } from '../names';
import type { OverlayNetwork, OverlayService } from '../share';
import { entryRanges, familiesOf, familyOfAddress } from '../uplink-plan';

export const anyAddress = { ipv4: '0.0.0.0', ipv6: '::' } as const;

/** A published port in one family. */
export interface Entry {
  readonly family: Family;
  /** The host's address, or `anyAddress`. */
  readonly bound: string;
  readonly ports: PortRange & { readonly target: number };
  readonly address: string;
}

export const isEntryHost = ({ entryHosts = [] }: OverlayNetwork, self: string): boolean =>
  entryHosts.includes(self);

/** Only in the families of the network: clients of the other one find the host's port closed. */
export function entriesOf(network: OverlayNetwork, service: OverlayService, self: string): Entry[] {
  if (service.ports === undefined || !isEntryHost(network, self)) return [];
  return entriesOfPorts(network, service.ports);
}

export function entriesOfPorts(network: OverlayNetwork, ports: readonly SharedPort[]): Entry[] {
  const families = familiesOf(network);
  return ports.flatMap((port) =>
    families.flatMap((family): Entry[] => {
      const bound = canonical(port.address ?? anyAddress[family]);
      if (familyOfAddress(bound) !== family) return [];
      const { protocol, port: first, count = 1, targetPort: target } = port;
      const range = { protocol, first, count, target };
      return [{ family, bound, ports: range, address: entryAddress(family, bound, port) }];
    }),
  );
}

/** The last 17 bits are protocol and port. Those before them tell the addresses of the host apart; the registry refuses two that they don't. */
function entryAddress(family: Family, bound: string, { protocol, port }: SharedPort): string {
  const bytes = Uint8Array.from(addressBytes(address(withoutPrefix(entryRanges[family]))));
  const view = new DataView(bytes.buffer);
  const ofPort = (protocol === 'udp' ? 0x1_0000 : 0) + port;
  if (family === 'ipv4')
    view.setUint32(0, view.getUint32(0) + (bindingNumber(bound) << 17) + ofPort);
  else view.setBigUint64(8, (BigInt(hash32(bound)) << 32n) + BigInt(ofPort));
  return formatAddress(addressFromBytes(bytes));
}
