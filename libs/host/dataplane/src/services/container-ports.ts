// The port mappings of Podman and CNI containers whose default route uses an outbound network. They take the way of published ports, but
// lead to one endpoint on this host. In other families and networks, a bridge of the runtime publishes them.

import type { KernelObject } from '@skein/kernel';
import { canonicalAddress } from '../address-text';
import { entriesOfPorts } from './entry-plan';
import type { Feature } from '../share';
import { familyOfAddress, hasOutbound, nftNames } from '../uplink-plan';
import { priorities } from '../marks';
import { hostSide } from './published-ports';
import { tableWith } from '../tables';

const families = ['ipv4', 'ipv6'] as const;
const translating = families.map((family) => {
  const ip = nftNames[family].header;
  return `dnat ${ip} to ${ip} daddr map @sk-targets-${family}`;
});

export const containerPorts: Feature = (part, settings) => {
  if (part.type !== 'local' || !hasOutbound(part.network)) return [];
  const { netns, network, endpoint } = part;
  const { id: endpointId, hostPorts = [], defaultRoutes = [] } = endpoint;
  const entries = entriesOfPorts(network, hostPorts).filter(({ family }) =>
    defaultRoutes.includes(family),
  );
  if (entries.length === 0) return [];
  const own = { netns, purpose: 'published' };
  const place = { ...own, table: 'inet skein-container-ports' };
  const targets = endpoint.addresses.map(canonicalAddress);
  return [
    // Podman binds the ports itself to reserve them, so they are not claimed.
    ...hostSide(part, entries, settings),
    ...tableWith(place, {
      prerouting: ['nat', 'prerouting', priorities.destinationNat, translating],
    }),
    ...families.map((family): KernelObject => {
      const { type } = nftNames[family];
      return { kind: 'set', ...place, name: `sk-targets-${family}`, type: `${type} : ${type}` };
    }),
    ...entries.flatMap(({ family, address }): KernelObject[] => {
      const value = targets.find((each) => familyOfAddress(each) === family);
      if (value === undefined) return [];
      return [
        { kind: 'element', ...place, endpointId, set: `sk-targets-${family}`, key: address, value },
        { kind: 'translation', ...own, address, serving: [value], draining: [] },
      ];
    }),
  ];
};
