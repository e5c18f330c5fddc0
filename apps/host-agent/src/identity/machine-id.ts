// Identifies the machine by what a copy of its disk lacks: the UUID in its firmware, and the MAC
// address of a network card. /etc/machine-id is on the disk, so it tells nothing.

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { tryOr } from '@skein/basics';
import { address, formatAddress } from '@skein/ip';
import { readOwnFile } from '@skein/machine';

export function machineId(vtep: string): string {
  return createHash('sha256')
    .update(`${firmwareUuid()} ${cardMac(vtep)}`)
    .digest('hex')
    .slice(0, 16);
}

function firmwareUuid(): string {
  // Many boards have none, and only root can read it.
  return tryOr(() => readOwnFile('/sys/class/dmi/id/product_uuid').trim(), '');
}

/** Prefers the first physical card, which stays the same if the host moves to another interface. */
function cardMac(vtep: string): string {
  const links = Object.entries(networkInterfaces()).flatMap(([name, addresses = []]) =>
    addresses.map((link) => ({ ...link, name })),
  );
  const cards = links.filter(({ name }) => existsSync(`/sys/class/net/${name}/device`));
  const own = links.find((link) => link.address === formatAddress(address(vtep)));
  return cards.map(({ mac }) => mac).toSorted()[0] ?? own?.mac ?? '';
}
