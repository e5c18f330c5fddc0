// Checks that all rules use only words that nftables 0.9.3 of Ubuntu 20.04 knows. Before you add a word to the list, check that this
// release has it. test/kernel checks the effect of the rules with an old library.

import { expect, it } from '@jest/globals';
import { isFirewall, nftScript } from '@skein/kernel';
import { DesiredState } from './desired-state';
import { guardRenewal } from './overlay/fencing';

const known =
  `accept add arp bridge chain counter daddr delete device drop element ether filter flags flush forward goto
  hook iifname ifname inet ingress input ip length map maxseg meta name nd-neighbor-advert nd-redirect nd-router-advert netdev notrack
  oifname option output policy prerouting priority rst rule saddr set size skein-guard skein-sources syn
  fib iif iifkind missing oif postrouting skuid .
  table tcp time timeout type udp dport vmap { } ( ) & | : :: ; == != > >=`.split(/\s+/);

/** The words without names, numbers, addresses and everything else that contains a digit. */
function wordsOf(text: string): string[] {
  const words = text.replaceAll(/"[^"]*"/g, '').split(/,?\s+|(?=[;)])|(?<=\()/);
  return [...new Set(words)].filter((word) => word !== '' && !/\d|^@?sk-/.test(word));
}

it('the oldest supported nftables knows every word of the rules', () => {
  const desired = new DesiredState({
    self: 'h1',
    vtep: '192.0.2.1',
    vxlanPort: 4789,
    netnsPrefix: 'sk-',
    hasProbes: true,
  });
  desired.setShare({
    hosts: [1, 2].map((number) => ({ id: `h${number}`, vtep: `192.0.2.${number}` })),
    networks: [{ id: 'web', vni: 100, mtu: 1450, subnets: [], onHostLoss: 'fence' }],
    endpoints: [1, 2].map((number) => ({
      id: `web-${number}`,
      networkId: 'web',
      host: `h${number}`,
      engine: 'docker',
      mac: `02:42:0a:01:00:0${number}`,
      addresses: [`10.1.0.${number}/24`, `fd00::${number}/64`],
    })),
  });
  const changes = [
    ...[...desired.kernel.takeChanges().values()].flat(),
    ...guardRenewal({ netns: 'sk-100', ports: ['vxlan0'], leftMs: 4_000, endWallMs: 3_614_700 }),
  ];
  const words = wordsOf(nftScript(changes.filter(({ object }) => isFirewall(object))).join('\n'));
  expect(words).toEqual(expect.arrayContaining(['vmap', 'ingress', 'timeout']));
  expect(words.filter((word) => !known.includes(word))).toEqual([]);
});
