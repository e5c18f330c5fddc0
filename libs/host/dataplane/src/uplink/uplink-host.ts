// The host's side of all uplinks: forwarding, masquerading, and the guards between networks, the LAN and the VXLAN port.

import {
  hostLinkPrefix,
  hostNetns,
  type Family,
  type KernelObject,
  type LanDevice,
} from '@skein/kernel';
import type { Feature, OverlaySettings } from '../share';
import { entryRanges, familiesOf, hasUplink, nftNames, uplinkRanges } from '../uplink-plan';
import { priorities } from '../marks';
import { tableWith } from '../tables';

export const uplinkTable = (netnsPrefix: string): string => `inet ${netnsPrefix}uplinks`;

const purpose = 'uplink';
const [from, to] = [`iifname "${hostLinkPrefix}*"`, `oifname "${hostLinkPrefix}*"`];
const families = ['ipv4', 'ipv6'] as const;
/** The bridges of container runtimes, as far as their names tell. */
const runtimeBridges = ['docker*', 'podman*', 'cni*'];
/** Replies, and connections to a port that somebody has published. */
const acceptInvited = ['ct state established,related accept', 'ct status dnat accept'];

/** Every network with an uplink returns the same objects, except for the families that it needs. */
export const uplinkHost: Feature = (part, settings) => {
  if (part.type !== 'network' || !hasUplink(part.network)) return [];
  const { lanDevices = {}, netnsPrefix } = settings;
  const own = { netns: hostNetns, purpose };
  const place = { ...own, table: uplinkTable(netnsPrefix) };
  return [
    ...firewall(settings),
    ...familiesOf(part.network).map((family): KernelObject => ({
      kind: 'forwarding',
      ...own,
      family,
      isOn: true,
      devices: lanDevices[family] ?? [],
    })),
    { kind: 'chain', ...place, name: 'sk-invited', rules: [...acceptInvited, 'drop'] },
    { kind: 'chain', ...place, name: 'sk-leaving', rules: leavingRules },
  ];
};

function firewall({ netnsPrefix, vxlanPort, lanDevices = {} }: OverlaySettings): KernelObject[] {
  const clamp = 'tcp flags & (syn | rst) == syn tcp option maxseg size set rt mtu';
  return tableWith(
    { netns: hostNetns, purpose, table: uplinkTable(netnsPrefix) },
    {
      prerouting: [
        'filter',
        'prerouting',
        priorities.raw,
        [
          `${from} udp dport ${vxlanPort} drop`,
          `${from} ip daddr 127.0.0.0/8 drop`,
          `${from} ip saddr 127.0.0.0/8 drop`,
        ],
      ],
      forward: [
        'filter',
        'forward',
        priorities.filter,
        [
          `${to} ${clamp}`,
          `${to} goto sk-invited`,
          `${from} ${clamp}`,
          `${from} goto sk-leaving`,
          ...families.flatMap((family) => lanRules(family, lanDevices[family] ?? [])),
        ],
      ],
      postrouting: [
        'nat',
        'postrouting',
        priorities.sourceNat,
        [
          ...families.map(
            (family) => `${nftNames[family].header} saddr ${uplinkRanges[family]} masquerade`,
          ),
          // Programs of the host: a network could not answer the first, and admits only the uplink's address for the second.
          `${to} ip saddr 127.0.0.0/8 masquerade`,
          `${to} ct status & dnat == 0 masquerade`,
        ],
      ],
    },
  );
}

const leavingRules = [
  ...families.map((family) => {
    const source = `${nftNames[family].header} saddr !=`;
    return `${source} ${uplinkRanges[family]} ${source} ${entryRanges[family]} drop`;
  }),
  ...runtimeBridges.map((name) => `oifname "${name}" goto sk-invited`),
];

/** The host does not become a router for its neighbors. By index, since a name may have any character. */
function lanRules(family: Family, devices: readonly LanDevice[]): string[] {
  return devices.map(({ index, isBridge }) => {
    // With `br_netfilter`, frames that only cross a bridge pass this hook too.
    const isRouted = isBridge ? ` oif != ${index}` : '';
    return `meta nfproto ${family} iif ${index}${isRouted} goto sk-invited`;
  });
}
