// `skein verify firewalls` runs the commands on real hosts.

import { expect, it } from '@jest/globals';
import { addressRules, copyingCommand } from './address-rules';

const nat = ['-A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE'];

it.each<[string, string[], string | undefined]>([
  [
    'for the sources and the targets',
    ['-s 10.0.0.0/8 -j RETURN', '-s 172.16.0.0/12 -j RETURN', '-d 172.16.0.0/12 -j deny'],
    'iptables -I DOCKER-USER 3 -d 240.0.0.0/5 -j deny; iptables -I DOCKER-USER 2 -s 240.0.0.0/5 -j RETURN',
  ],
  [
    "for one of Docker's subnets",
    ['-s 172.17.0.0/16 -d 169.254.169.254/32 -j DROP'],
    'iptables -I DOCKER-USER 1 -s 240.0.0.0/5 -d 169.254.169.254/32 -j DROP',
  ],
  ['with their copies', ['-s 240.0.0.0/5 -j DROP', '-s 172.17.0.0/16 -j DROP'], ''],
  ['for other machines', ['-s 192.168.1.0/24 -j DROP', '! -s 192.0.2.0/24 -j DROP'], undefined],
  ['for all other addresses', ['! -s 172.16.0.0/12 -j DROP'], ''],
  ['that close nothing', ['-s 172.16.0.0/12 -j RETURN', '-j RETURN'], undefined],
])('rules %s', (_, rules, command) => {
  const listing = rules.map((rule) => `-A DOCKER-USER ${rule}`);
  const found = addressRules(listing, nat);
  expect(found && copyingCommand('iptables', found, false)).toBe(command);
});
