// Docker's proxy passes on the clients of `-p` that its NAT rules miss: the host's own programs,
// and strangers that come over IPv6. All of them get the address of Docker's bridge, so a policy
// cannot tell them apart. Unless a rule allows everybody at a port, the host keeps strangers from
// the proxy, and its own programs count as `host`.

import { hostNetns, type KernelObject, type MappedAddress, type Opening } from '@skein/kernel';
import { hasPolicy } from '@skein/share';
import { priorities } from '../marks';
import { anyAddress } from '../services/entry-plan';
import type { InNetwork, OverlaySettings } from '../share';
import { filterChain, natChain, tableWith } from '../tables';
import { familyOfAddress, nftNames, uplinkOf } from '../uplink-plan';
import type { Policies } from './policies';

export const proxiesTable = (netnsPrefix: string): string => `inet ${netnsPrefix}proxies`;

/** Only a rule for all addresses of its family selects such a client. */
const stranger = { ipv4: '192.0.0.8', ipv6: '100::' } as const;

type Port = NonNullable<MappedAddress['ports']>[number];

export function proxiedPortObjects(
  networks: readonly InNetwork[],
  mapped: readonly MappedAddress[],
  policies: Pick<Policies, 'refusedAmong'>,
  settings: OverlaySettings,
): KernelObject[] {
  const [refusals, translations] = [new Set<string>(), new Set<string>()];
  for (const container of mapped) {
    const { netns, network } = networks.find((one) => one.network.id === container.networkId) ?? {};
    if (netns === undefined || network === undefined || !hasPolicy(network)) continue;
    const family = familyOfAddress(container.bridged);
    const ip = nftNames[family].header;
    const host = uplinkOf(network, settings).families.find((own) => own.family === family)?.outer;
    for (const port of container.ports ?? []) {
      if (policies.refusedAmong(netns, [openingOfStranger(container, port)]).length === 0) continue;
      if (network.policy === 'deny') refusals.add(refusalOf(port));
      const ends = `${ip} saddr ${container.bridge.address} ${ip} daddr ${container.bridged}`;
      translations.add(`${ends} ${port.protocol} dport ${port.targetPort} snat ${ip} to ${host}`);
    }
  }
  if (translations.size === 0) return [];
  const table = proxiesTable(settings.netnsPrefix);
  const place = { netns: hostNetns, purpose: 'mapped ports', table, protects: 'nothing' } as const;
  return tableWith(place, {
    input: filterChain(priorities.raw, ['iifname "lo" accept', ...refusals]),
    postrouting: natChain(priorities.sourceNat, [...translations]),
  });
}

function openingOfStranger({ address: server }: MappedAddress, port: Port): Opening {
  const client = stranger[familyOfAddress(port.address)];
  return { client, server, protocol: port.protocol, port: port.targetPort };
}

function refusalOf({ address, protocol, port }: Port): string {
  const family = familyOfAddress(address);
  const isAny = address === anyAddress[family];
  const to = isAny ? `meta nfproto ${family}` : `${nftNames[family].header} daddr ${address}`;
  return `${to} ${protocol} dport ${port} reject${protocol === 'tcp' ? ' with tcp reset' : ''}`;
}
