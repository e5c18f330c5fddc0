import { expect, it } from '@jest/globals';
import { parseListing } from './nft-listing';

const parse = (head: string, ...lines: string[]) =>
  parseListing(
    'sk-1',
    'netdev t',
    `table netdev t {\n\t${head} {\n${lines.map((line) => `\t\t${line}\n`).join('')}\t}\n}\n`,
  );

it.each([
  ['device "v1" ', 'v1'],
  ['devices = { v1 } ', 'v1'],
  ['devices = { "v1" } ', 'v1'],
  ['devices = { v1, v2 } ', 'v1, v2'],
  ['', undefined],
])('a hook with %j has the device %s', (devices, device) => {
  const [chain] = parse(
    'chain v1',
    `type filter hook ingress ${devices}priority -200; policy drop;`,
    'accept',
  );
  const hook = { type: 'filter', name: 'ingress', priority: -200, policy: 'drop', device };
  expect(chain).toEqual({
    kind: 'chain',
    netns: 'sk-1',
    table: 'netdev t',
    name: 'v1',
    hook,
    rules: ['accept'],
  });
});

it('elements on several lines have canonical keys without quotes', () => {
  const found = parse(
    'map m',
    'type ipv6_addr : counter',
    'elements = { fd00:0::1 : "a",',
    '\t     fd00::2 comment "x, y" : "b" }',
  );
  expect(found).toMatchObject([
    { kind: 'set', type: 'ipv6_addr : counter' },
    { kind: 'element', set: 'm', key: 'fd00::1', counter: 'a' },
    { kind: 'element', set: 'm', key: 'fd00::2', counter: 'b' },
  ]);
});

it('elements that expire are not read', () => {
  const found = parse(
    'set s',
    'type ifname',
    'flags timeout',
    'elements = { "v1" timeout 4s expires 3s }',
  );
  expect(found).toMatchObject([{ kind: 'set', hasTimeouts: true }]);
});
