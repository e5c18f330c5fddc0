import { expect, it } from '@jest/globals';
import type { Peer } from '@skein/kernel';
import { onSameDevices, planTunnel, type TunnelFacts } from './tunnel-plan';

const keysOf = (...names: string[]) =>
  names.map((publicKey) => ({
    publicKey,
    slot: (Number(publicKey[1]) % 2) as 0 | 1,
    endpoints: [],
  }));

/** `a0b1` stands for the own key a0 with the peer's key b1. */
function sessions(...pairs: string[]): Peer[] {
  return pairs.map((pair) => ({
    kind: 'peer',
    netns: 'tunnel',
    device: `wg${pair[1]}`,
    publicKey: pair.slice(2),
    allowed: [],
    status: { hasSession: true, receivedBytes: 0, sentBytes: 0 },
  }));
}

it.each([
  ['the newest keys before any handshake', [], undefined, 'a1b1'],
  ['the keys that have a handshake', ['a0b0'], 'a1b1', 'a0b0'],
  ['the same keys until the newest have one', ['a0b0', 'a1b0', 'a0b1'], 'a0b1', 'a0b1'],
  ['the newest keys when they have one', ['a0b0', 'a1b1'], 'a0b0', 'a1b1'],
])('sends with %s', (_, pairs, before, wanted) => {
  const send = { ownKey: before?.slice(0, 2) ?? '', peerKey: before?.slice(2) ?? '' };
  const facts: TunnelFacts = {
    self: 'a',
    port: 51_830,
    mtu: 1_440,
    keys: keysOf('a0', 'a1'),
    found: sessions(...pairs),
    peers: [
      { id: 'b', keys: keysOf('b0', 'b1') },
      { id: 'without-key', keys: [] },
    ],
    previous: { keys: [], peers: [{ host: 'b', keys: [], send }] },
  };
  const sent = planTunnel(facts)?.peers.map((peer) => peer.send.ownKey + peer.send.peerKey);
  expect(sent).toEqual([wanted]);
});

it('remembers the keys that it has left, while both exist', () => {
  const facts: TunnelFacts = {
    self: 'a',
    port: 51_830,
    mtu: 1_440,
    keys: keysOf('a0', 'a1'),
    found: sessions('a0b0', 'a1b1'),
    peers: [{ id: 'b', keys: keysOf('b0', 'b1') }],
    previous: { keys: [], peers: [{ host: 'b', keys: [], send: { ownKey: 'a0', peerKey: 'b0' } }] },
  };
  const previous = planTunnel(facts);
  const formerOf = (change: Partial<TunnelFacts>) =>
    planTunnel({ ...facts, previous, ...change })?.peers[0]?.former;
  expect(formerOf({})).toEqual({ ownKey: 'a0', peerKey: 'b0' });
  expect(formerOf({ keys: keysOf('a1') })).toBeUndefined();
});

it('does not take the sessions of a withdrawn key for those of the next key in its slot', () => {
  const found = sessions('a0b0', 'a1b0');
  expect(onSameDevices(found, keysOf('a0', 'a1'), keysOf('a1', 'a2'))).toEqual(sessions('a1b0'));
});
