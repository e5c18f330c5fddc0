import { describe, expect, it } from '@jest/globals';
import { host, endpoint, network } from '../../test/changes';
import { applyDelta } from '../../test/delta';
import { canonicalJson, CommittedState, digestOf, emptyShare, type HostFact, type Share } from '..';
import type { RelayPath } from './relays';

const publicKey = `${'A'.repeat(43)}=`;
const tunnel = { port: 51_830, keys: [{ publicKey, slot: 0 as const }] };
const at = (id: string, vtep: string, fields: Partial<HostFact> = {}) =>
  host(id, { vtep, gossip: `${vtep}:7946`, features: ['encryption'], tunnel, ...fields });

const udp = (id: string, rttMs: number): RelayPath => ({ host: id, via: 'udp', rttMs });
const tcp = (id: string): RelayPath => ({ host: id, via: 'tcp', rttMs: 0 });
const silent = (id: string): RelayPath => ({ host: id, via: 'none' });

function world() {
  const state = new CommittedState();
  state.apply([
    at('open', '192.0.2.1'),
    at('hub', '192.0.2.9'),
    at('home', '192.168.1.2', { publicAddress: '198.51.100.2' }),
    at('attic', '192.168.1.4', { publicAddress: '198.51.100.2', publicPorts: { 0: 1_024 } }),
    at('cloud', '10.0.0.3', { publicAddress: '203.0.113.3' }),
  ]);
  const peers = (id: string) => state.shareOf(id).peers?.filter((each) => each.id !== id) ?? [];
  const peer = (viewer: string, id: string) => peers(viewer).find((each) => each.id === id);
  return {
    state,
    peer,
    peerIds: (id: string) =>
      peers(id)
        .map((each) => each.id)
        .sort(),
  };
}

describe('sites', () => {
  it('makes peers of the hosts of different sites only', () => {
    const { peerIds, peer } = world();
    expect(peerIds('home')).toEqual(['cloud', 'hub', 'open']);
    expect(peerIds('open')).toEqual(['attic', 'cloud', 'home']);
    expect(peer('open', 'home')).toMatchObject({ isIndirect: true, gossip: '192.168.1.2:7946' });
  });

  it.each([
    ['home', 'open', ['192.0.2.1:51830']],
    ['home', 'cloud', ['203.0.113.3:51830', '10.0.0.3:51830']],
    ['cloud', 'attic', ['198.51.100.2:1024', '198.51.100.2:51830', '192.168.1.4:51830']],
    ['other', 'cloud', ['10.0.0.3:51830', '203.0.113.3:51830']],
  ])('gives %s the candidates of %s', (viewer, id, endpoints) => {
    const { state, peer } = world();
    state.apply([at('other', '10.0.7.5', { publicAddress: '203.0.113.5' })]);
    expect(peer(viewer, id)?.keys).toEqual([{ publicKey, slot: 0, endpoints }]);
  });

  it('names only a marked host as the relay, and prefers one that is up', () => {
    const { state, peer, peerIds } = world();
    expect(peer('home', 'cloud')?.relay).toBeUndefined();
    state.apply([at('hub', '192.0.2.9', { isRelay: true })]);
    expect(peer('home', 'cloud')?.relay).toBe('hub');
    expect(peer('home', 'hub')?.relay).toBeUndefined();
    expect(peerIds('open')).toContain('hub');
    state.apply([at('hub', '192.0.2.9', { isRelay: true, state: 'down' })]);
    expect(peer('home', 'cloud')?.relay).toBe('hub');
    state.apply([at('open', '192.0.2.1', { isRelay: true })]);
    expect(peer('home', 'cloud')?.relay).toBe('open');
  });

  it.each<[string, RelayPath[], RelayPath[], string]>([
    [
      'the nearer one',
      [udp('hub', 100), udp('open', 20)],
      [udp('hub', 0), udp('open', 40)],
      'open',
    ],
    [
      'one that both reach',
      [udp('hub', 0), udp('open', 80)],
      [silent('hub'), udp('open', 80)],
      'open',
    ],
    ['UDP before TCP', [tcp('hub'), udp('open', 200)], [udp('hub', 0), udp('open', 200)], 'open'],
    ['a measured one', [udp('open', 200)], [udp('open', 200)], 'open'],
    ['the first of equal ones', [udp('hub', 0), udp('open', 0)], [], 'hub'],
  ])('gives both hosts of a pair as their relay %s', (_, ofHome, ofCloud, relay) => {
    const { state, peer } = world();
    const measured = (id: string, relays: RelayPath[]) =>
      host(id, { ...state.host(id), paths: { addresses: [], relays } });
    state.apply([
      at('hub', '192.0.2.9', { isRelay: true }),
      at('open', '192.0.2.1', { isRelay: true }),
    ]);
    state.apply([measured('home', ofHome), measured('cloud', ofCloud)]);
    expect([peer('home', 'cloud')?.relay, peer('cloud', 'home')?.relay]).toEqual([relay, relay]);
  });

  it('offers a host only the addresses of the families that it has', () => {
    const { state, peer } = world();
    const paths = { addresses: ['3fff::1'], relays: [] };
    state.apply([
      at('open', '192.0.2.1', { paths }),
      at('six', '3fff:2::2', { publicPaths: 'encrypted' }),
    ]);
    expect(peer('six', 'open')?.keys[0]?.endpoints).toEqual(['[3fff::1]:51830']);
    expect(peer('home', 'open')?.keys[0]?.endpoints).toEqual(['192.0.2.1:51830']);
    expect(peer('six', 'home')?.keys[0]?.endpoints).toEqual([]);
  });

  it('gives a relay no peers while there is one site', () => {
    const state = new CommittedState();
    state.apply([host('a', { features: [], isRelay: true }), host('b', { features: [] })]);
    expect([state.shareOf('a').peers, state.shareOf('b').peers]).toEqual([undefined, undefined]);
  });

  it('leaves room for the tunnel in a clear network with a host behind NAT', () => {
    const { state } = world();
    state.apply([network('n'), endpoint('a', 'n', 'open')]);
    expect(state.sharedNetwork('n')?.mtu).toBe(1_450);
    state.apply([endpoint('b', 'n', 'home')]);
    expect(state.sharedNetwork('n')?.mtu).toBe(1_390);
  });

  it('sends deltas that lead to the peers of a state that is loaded anew', () => {
    let seed = 7;
    const below = (limit: number): number => (seed = (seed * 48_271) % 2_147_483_647) % limit;
    const ids = Array.from({ length: 6 }, (_, index) => `h${index}`);
    const state = new CommittedState();
    const shares = new Map(ids.map((id): [string, Share] => [id, emptyShare()]));
    const text = ({ peers = [] }: Share) => peers.map((each) => canonicalJson(each)).sort();
    for (let step = 0; step < 300; step += 1) {
      const id = `h${below(ids.length)}`;
      const changed = at(id, `10.0.0.${id.slice(1)}`, {
        publicAddress: [undefined, undefined, undefined, '198.51.100.1', '198.51.100.2'][below(5)],
        state: below(3) === 0 ? 'down' : 'up',
        ...(below(3) === 0 && { isRelay: true }),
        paths: { addresses: [], relays: [[udp, tcp, silent][below(3)]!(`h${below(6)}`, 0)] },
        ...(below(3) === 0 && { tunnel: undefined }),
      });
      for (const [each, touched] of state.apply([
        below(6) === 0 ? { kind: 'host', id, record: null } : changed,
      ])) {
        shares.set(each, applyDelta(shares.get(each)!, state.deltaOf(each, touched)));
      }
      const loaded = new CommittedState();
      loaded.load(state.hosts().map((record) => ({ kind: 'host', id: record.id, record })));
      for (const [each, share] of shares) {
        expect(text(share)).toEqual(text(loaded.shareOf(each)));
        expect(digestOf(share)).toBe(state.digestOf(each));
      }
    }
  });
});
