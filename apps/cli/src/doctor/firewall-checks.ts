// Tells where a host's own firewall treats Skein's containers differently from those on a bridge.
// The agent reports the rules that are in the way of forwarded traffic.

import { outputOf } from '../machine/programs';
import { finding, type Finding } from './finding';

const filtersInput = /^-P INPUT DROP|hook input.*policy drop|^table inet firewalld/m;

export async function checkInputFilter(): Promise<Finding[]> {
  const listings = await Promise.all([
    outputOf('iptables', '-w', '-S', 'INPUT'),
    outputOf('nft', 'list', 'chains'),
  ]);
  if (!filtersInput.test(listings.join('\n'))) return [];
  const details = [
    "the rules for this host's own ports do not apply when a container calls a published port, or when a container of Skein calls a port of -p",
    "IPv6 clients reach the -p of a Docker container in Skein only if the rules for this host's own ports allow it",
  ];
  return details.map((detail) => finding('firewall', 'ok', detail));
}
