// Converts the objects found in a network's namespace to the rows of an agent's status.

import type { z } from 'zod';
import type { rowSchema } from '@skein/contracts';
import type { KernelObject, Link } from '@skein/kernel';
import {
  isVxlanName,
  probeDevice,
  probePort,
  rowText,
  serviceMac,
  targetsIn,
  mappedPortsLink,
} from '@skein/dataplane';

export type StatusRow = z.output<typeof rowSchema>;

/** The MAC of the row for broadcasts. */
const everybody = '00:00:00:00:00:00';

/** With `keys`, only the rows that have one of them. */
export function statusRows(
  networkId: string,
  found: readonly KernelObject[],
  keys?: readonly string[],
): StatusRow[] {
  const rows: StatusRow[] = [];
  const add = (kind: StatusRow['kind'], key: string, value: string): void =>
    void rows.push({ networkId, kind, key, value });
  const up = new Set(
    found.flatMap((each) => (each.kind === 'port' && each.isUp ? each.device : [])),
  );
  const flooded = found.flatMap((each) => (each.kind === 'flood' ? each.destination : []));
  for (const link of found) {
    if (link.kind === 'link' && link.type !== 'other') add('link', link.name, linkText(link, up));
    if (link.kind === 'interface' && link.device === probePort)
      add('link', probeDevice, vethText(link.mtu, link.isUp));
  }
  if (flooded.length > 0) add('fdb', everybody, rowText(null, flooded));
  // Service addresses belong to no endpoint, so audits would take their rows for leftovers.
  const ofEndpoints = found.filter((each) => !('mac' in each) || each.mac !== serviceMac);
  for (const row of ofEndpoints) {
    if (row.kind === 'fdb')
      add('fdb', row.mac, rowText(row.port, row.tunnel ? [row.tunnel.destination] : []));
  }
  for (const row of ofEndpoints) {
    if (row.kind !== 'neighbor') continue;
    // The others are the host's address on Docker's bridge, and the next hops of the return path.
    const isOfNetwork = row.device !== mappedPortsLink && !isVxlanName(row.device);
    if (isOfNetwork) add('neighbor', row.address, row.mac);
  }
  if (keys === undefined) return rows;
  for (const [address, targets] of targetsIn(found, keys))
    add('balancer', address, [...targets].join(' '));
  return rows.filter(({ key }) => keys.includes(key));
}

function linkText(link: Link, upPorts: ReadonlySet<string>): string {
  const mtu = `mtu ${link.mtu}`;
  if (link.type === 'bridge') return `${link.mac} ${mtu}`;
  if (link.type === 'vxlan')
    return `vni ${link.vni} ${link.local === undefined ? 'in the tunnel' : `local ${link.local}`} port ${link.udpPort} ${mtu}`;
  return vethText(link.mtu, upPorts.has(link.name));
}

const vethText = (mtu: number, isUp: boolean): string => `mtu ${mtu} ${isUp ? 'up' : 'down'}`;
