// The port mappings of Podman and CNI containers whose default route uses an outbound network. They take the way of published ports, but
// lead to one endpoint on this host. In other families and networks, a bridge of the runtime publishes them.

import type { KernelObject } from '@skein/kernel';
import { canonicalAddress } from '../address-text';
import { entriesOfPorts } from './entry-plan';
import type { Feature } from '../share';
import { bothFamilies, familyOfAddress, hasOutbound, inBothFamilies } from '../uplink-plan';
import { priorities } from '../marks';
import { hostSide } from './published-ports';
import { familySetsIn, natChain, tableWith } from '../tables';

const translating = inBothFamilies(
  (ip, family) => `dnat ${ip} to ${ip} daddr map @sk-targets-${family}`,
);

export const containerPorts: Feature = (item, settings) => {
  if (item.type !== 'local' || !hasOutbound(item.network)) return [];
  const { netns, network, endpoint } = item;
  const { id: endpointId, hostPorts = [], defaultRoutes = [] } = endpoint;
  const entries = entriesOfPorts(network, hostPorts).filter(({ family }) =>
    defaultRoutes.includes(family),
  );
  if (entries.length === 0) return [];
  const own = { netns, purpose: 'published' };
  const place = { ...own, table: 'inet skein-container-ports' };
  const targets = endpoint.addresses.map(canonicalAddress);
  return [
    // Podman binds the ports itself to reserve them, so they are not checked.
    ...hostSide(item, entries, settings),
    ...tableWith(place, { prerouting: natChain(priorities.destinationNat, translating) }),
    ...familySetsIn(place, bothFamilies, (family, type) => ({
      [`sk-targets-${family}`]: `${type} : ${type}`,
    })),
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
