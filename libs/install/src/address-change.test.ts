import { expect, it } from '@jest/globals';
import { followAddress, type Link } from './address-change';
import type { HostDescription } from './host-description';

/** As `eth0 a 1`: the device, its MAC address, and the end of its address. */
const linksOf = (text: string): Link[] =>
  text.split(', ').map((each) => {
    const [device = '', mac = '', end = ''] = each.split(' ');
    return { device, mac, address: end.includes(':') ? end : `192.0.2.${end}` };
  });

it.each([
  ['a new lease', ['eth0 a 1', 'eth0 a 2'], 2],
  ['two new leases with a gap', ['eth0 a 1', 'lo z 9', 'eth0 a 2', 'eth0 a 3'], 3],
  ['a new lease beside IPv6', ['eth0 a 1, eth0 a 2001:db8::1', 'eth0 a 2001:db8::1, eth0 a 2'], 2],
  ['a loss of the private interface', ['eth0 a 1, eth1 b 9', 'eth1 b 9'], 1],
  ['a loss of a VLAN', ['eth0.5 a 1, eth0 a 9', 'eth0 a 9'], 1],
  ['a loss of one of two addresses', ['eth0 a 1', 'eth0 a 1, eth0 a 9', 'eth0 a 9'], 1],
  ['two new addresses at once', ['eth0 a 1', 'eth0 a 2, eth0 a 3'], 1],
  ['cloning', ['eth0 a 1', 'eth0 b 2'], 1],
  ['cloning with the same address at first', ['eth0 a 1', 'eth0 b 1', 'eth0 b 2'], 1],
  ['a change on a tunnel', ['wg0 00:00:00:00:00:00 1', 'wg0 00:00:00:00:00:00 2'], 1],
  ['a change before its first upkeep', ['eth0 a 2'], 1],
])('after %s (%j), a worker is at address %i', (_, states, end) => {
  const first = { address: '192.0.2.1' } as HostDescription;
  const last = states.map(linksOf).reduce((host, links) => followAddress(host, links), first);
  expect(last.address).toBe(`192.0.2.${end}`);
});
