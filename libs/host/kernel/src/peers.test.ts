// The diff of WireGuard's peers. test/kernel/tunnel/wireguard.test.ts has the kernel's side.

import { expect, it } from '@jest/globals';
import { commandOf } from './command-of';
import { diff } from './diff';
import { Failures } from './failures';
import { keyOf } from './keys';
import type { Peer } from './objects';

const netns = 'sk-tunnel';
const peer: Peer = {
  kind: 'peer',
  netns,
  device: 'wg0',
  publicKey: 'KEY',
  allowed: ['240.0.0.1/32', '244.0.0.1/32'],
  endpoint: '192.0.2.1:51830',
};
const roamed = { endpoint: '198.51.100.7:40000' };
const status = (hasSession: boolean) => ({
  status: { hasSession, receivedBytes: 0, sentBytes: 0 },
});

it.each<[string, Partial<Peer>, { writesEndpoint: boolean; isRepair: boolean }[]]>([
  ['addresses in another order', { allowed: peer.allowed.toReversed() }, []],
  ['another endpoint and a session', { ...roamed, ...status(true) }, []],
  [
    'another endpoint and no session',
    { ...roamed, ...status(false) },
    [{ writesEndpoint: true, isRepair: false }],
  ],
  ['the endpoint that was wanted before', roamed, [{ writesEndpoint: true, isRepair: false }]],
  [
    'another endpoint, a session and a keepalive',
    { ...roamed, ...status(true), keepaliveSeconds: 5 },
    [{ writesEndpoint: false, isRepair: true }],
  ],
])('a peer with %s', (_, found, expected) => {
  const key = keyOf(peer);
  const changes = diff(new Map([[key, peer]]), new Map([[key, { ...peer, ...found }]]));
  const observed = changes.map((change) => ({
    writesEndpoint: commandOf(change).includes(`endpoint ${peer.endpoint}`),
    isRepair: change.follows !== true,
  }));
  expect(observed).toEqual(expected);
});

it('no peer is added while the firewall of its namespace is incomplete', () => {
  const failures = new Failures();
  const put = { action: 'put', reason: '' } as const;
  failures.add({ ...put, object: { kind: 'table', netns, table: 'inet skein-members' } });
  expect(failures.blocks({ ...put, object: peer })).toBe(true);
});
