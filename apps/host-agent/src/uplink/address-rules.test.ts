// test/kernel/uplink/firewall.test.ts and `skein verify firewalls` have the real programs.

import { expect, it } from '@jest/globals';
import { copyChanges, needsGuard } from './address-rules';

const containers = {
  nat: [
    '-A POSTROUTING -s 10.88.0.0/16 ! -o podman0 -j MASQUERADE',
    '-A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE',
  ],
  uplinks: { '10.84.0.0/24': 'skup7' },
};
const mark = '-m comment --comment skein-copy';

it.each<[string, string[], string[]]>([
  [
    'for the sources and the targets',
    ['-s 10.0.0.0/8 -j RETURN', '-s 172.16.0.0/12 -j RETURN', '-d 172.16.0.0/12 -j deny'],
    [`3 -s 240.0.0.0/5 ${mark} -j RETURN`, `5 -d 240.0.0.0/5 ${mark} -j deny`],
  ],
  [
    "for the subnet of Docker's default bridge",
    ['-s 172.17.0.0/16 -d 169.254.169.254/32 -j DROP'],
    [`2 -s 240.0.0.0/5 -d 169.254.169.254/32 ${mark} -j DROP`],
  ],
  [
    "for Docker's bridges",
    ['-d 169.254.169.254/32 -i docker+ -j DROP'],
    [`2 -d 169.254.169.254/32 -i skup+ ${mark} -j DROP`],
  ],
  [
    "for the subnet of one of Skein's networks",
    ['-s 10.84.0.0/24 -d 192.0.2.0/24 -o eth0 -p tcp -j DROP'],
    [`2 -d 192.0.2.0/24 -i skup7 -o eth0 -p tcp ${mark} -j DROP`],
  ],
  [
    'for all clients but the office',
    ['! -s 192.0.2.0/24 -d 172.16.0.0/12 -j DROP'],
    [`2 ! -s 192.0.2.0/24 -d 240.0.0.0/5 ${mark} -j DROP`],
  ],
  [
    'for containers at either end',
    ['-s 172.16.0.0/12 -d 172.16.0.0/12 -j DROP'],
    [
      `2 -s 172.16.0.0/12 -d 240.0.0.0/5 ${mark} -j DROP`,
      `3 -s 240.0.0.0/5 -d 172.16.0.0/12 ${mark} -j DROP`,
      `4 -s 240.0.0.0/5 -d 240.0.0.0/5 ${mark} -j DROP`,
    ],
  ],
  ['with copies by the operator', ['-s 240.0.0.0/5 -j DROP', '-s 172.17.0.0/16 -j DROP'], []],
  ['for other machines', ['-d 10.0.0.0/8 -j DROP', '! -s 192.0.2.0/24 -j DROP'], []],
  ['for all other addresses', ['! -s 172.16.0.0/12 -j DROP'], []],
])('rules %s', (_, rules, copies) => {
  const listing = rules.map((rule) => `-A DOCKER-USER ${rule}`);
  expect(copyChanges(listing, containers)).toEqual(copies.map((copy) => `-I DOCKER-USER ${copy}`));
});

const calling = ['-N OWN', '-A DOCKER-USER -j OWN'];
const [rule, copy] = ['-A OWN -s 172.16.0.0/12 -j DROP', `OWN -s 240.0.0.0/5 ${mark} -j DROP`];

it('copies the rules of a chain that DOCKER-USER calls, once', () => {
  expect(copyChanges([...calling, rule], containers)).toEqual([`-I ${copy.replace(' ', ' 2 ')}`]);
  expect(copyChanges([...calling, rule, `-A ${copy}`], containers)).toEqual([]);
});

it('removes a copy with its rule, and all when Skein has no uplink', () => {
  expect(copyChanges([...calling, `-A ${copy}`], containers)).toEqual([`-D ${copy}`]);
  expect(copyChanges([...calling, rule, `-A ${copy}`])).toEqual([`-D ${copy}`]);
});

it('marks the packets that have met the copies of ufw-docker, which a reload of ufw removes', () => {
  const ofUfw = ['-A FORWARD -j DOCKER-USER', '-A DOCKER-USER -j ufw-user-forward'];
  const listing = [...ofUfw, '-A DOCKER-USER -d 172.16.0.0/12 -j DROP'];
  expect(copyChanges(listing, containers)).toEqual([
    `-I DOCKER-USER 1 -o skup+ ${mark} -j MARK --set-xmark 0x40/0x40`,
    `-I DOCKER-USER 4 -d 240.0.0.0/5 ${mark} -j DROP`,
  ]);
  expect(copyChanges(ofUfw, containers)).toEqual([]);
});

it('keeps ports closed under ufw-docker until Docker has started', () => {
  const listing = ['-N DOCKER-USER', '-A DOCKER-USER -j ufw-user-forward'];
  const beforeDocker = { nat: [], uplinks: containers.uplinks };
  expect(needsGuard(listing, beforeDocker)).toBe(true);
  expect(copyChanges(listing, beforeDocker)).toEqual([]);
  expect(needsGuard(['-N DOCKER-USER'], beforeDocker)).toBe(false);
});

it("copies the rules of INPUT for all of Docker's bridges, and no others", () => {
  const listing = [
    '-N own',
    '-A INPUT -s 172.16.0.0/12 -j ACCEPT',
    '-A INPUT -i docker0 -j ACCEPT',
    '-A INPUT ! -i br-+ -j own',
    '-A INPUT -i br-+ -p tcp -m tcp --dport 22 -j DROP',
    '-A own -i br+ -j ACCEPT',
  ];
  expect(copyChanges(listing, containers)).toEqual([
    `-I INPUT 5 -i skup+ -p tcp -m tcp --dport 22 ${mark} -j DROP`,
    `-I own 2 -i skup+ ${mark} -j ACCEPT`,
  ]);
  const copy = `own -i skup+ ${mark} -j ACCEPT`;
  expect(copyChanges([...listing, `-A ${copy}`])).toEqual([`-D ${copy}`]);
});
