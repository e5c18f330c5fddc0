import { describe, expect, it } from '@jest/globals';
import type { Peer } from '@skein/kernel';
import type { TunnelPeer } from '@skein/share';
import type { TunnelPlan } from '@skein/dataplane';
import { candidateMs, firstPrivateMs, PathFinder, silenceMs } from './path-finder';
import { returnPauseMs, tcpAfterMs } from './path-finder';
import { planTunnel } from './tunnel-plan';

const [inside, outside] = ['10.0.0.2:51830', '198.51.100.2:51830'];
const own = [{ publicKey: 'own', slot: 0 as const }];
const peerWith = (...endpoints: string[]): TunnelPeer => ({
  id: 'h2',
  isIndirect: true,
  relay: 'h3',
  gossip: '10.0.0.2:7946',
  keys: [{ publicKey: 'old', slot: 0, endpoints }],
});
const session = (
  device: string,
  receivedBytes: number,
  endpoint = outside,
  publicKey = 'old',
): Peer => ({
  kind: 'peer',
  netns: 'tunnel',
  device,
  publicKey,
  allowed: [],
  endpoint,
  status: { hasSession: true, receivedBytes, sentBytes: 0 },
});

function finder(hasRelay = true, saved?: TunnelPlan) {
  const paths = new PathFinder(saved);
  const step = (now: number, found: Peer[] = [], peer = peerWith(inside, outside)) => {
    paths.observe(own, [peer], found, now);
    const relay = {
      id: 'h3',
      keys: hasRelay ? [{ publicKey: 'relay', slot: 0 as const, endpoints: [] }] : [],
    };
    const facts = { self: 'h1', port: 51_830, mtu: 1_440, keys: own, previous: undefined };
    const { keys, send } = planTunnel({ ...facts, peers: [peer, relay], found, paths })!.peers[0]!;
    return `${send.isRelayed ? 'relayed' : 'direct'} ${send.peerKey} ${keys[0]?.endpoint}`;
  };
  return { paths, step };
}

describe('PathFinder', () => {
  it('tries each candidate in turn, and sends through the relay meanwhile', () => {
    const { step, paths } = finder();
    expect(
      [0, firstPrivateMs - 1, firstPrivateMs, candidateMs, firstPrivateMs + candidateMs].map(
        (now) => step(now),
      ),
    ).toEqual(
      [inside, inside, outside, outside, inside].map((endpoint) => `relayed old ${endpoint}`),
    );
    expect(paths.seenAt('old')).toBeUndefined();
  });

  it('sends to the candidate if the relay has no key', () => {
    expect(finder(false).step(0)).toBe(`direct old ${inside}`);
  });

  it('keeps the endpoint that works, also in a new agent and if it is no candidate', () => {
    const { step, paths } = finder();
    const roamed = '198.51.100.2:40000';
    for (const now of [0, silenceMs, 10 * silenceMs]) {
      expect(step(now, [session('wg0', now, roamed)])).toBe(`direct old ${roamed}`);
    }
    expect(paths.seenAt('old')).toBe(roamed);
  });

  it('falls back to the relay when the path is silent, and returns when it is not', () => {
    const { step } = finder();
    step(0, [session('wg0', 5)]);
    expect(step(silenceMs - 1, [session('wg0', 5)])).toBe(`direct old ${outside}`);
    expect(step(silenceMs, [session('wg0', 5), session('wgr0', 9)])).toBe(`relayed old ${inside}`);
    expect(step(silenceMs + 1, [session('wg0', 6)])).toBe(`direct old ${outside}`);
  });

  it('stays with the relay in a new agent, although a lost path still has its session', () => {
    const send = { ownKey: 'own', peerKey: 'old', isRelayed: true as const };
    const { step } = finder(true, { keys: [], peers: [{ ...peerWith(), host: 'h2', send }] });
    expect(step(0, [session('wg0', 5)])).toBe(`relayed old ${inside}`);
    expect(step(1, [session('wg0', 6)])).toBe(`direct old ${outside}`);
  });

  it('does not take handshakes that are never completed for a path', () => {
    const status = { hasSession: false, receivedBytes: 148, sentBytes: 0 };
    expect(finder().step(0, [{ ...session('wg0', 0), status }])).toBe(`relayed old ${inside}`);
  });

  it('tries a new address at once', () => {
    const { step } = finder();
    step(0);
    expect(step(1, [], peerWith('203.0.113.2:51830'))).toBe('relayed old 203.0.113.2:51830');
  });

  it('sends to a new key only when a path to it works', () => {
    const { step } = finder();
    const rotating = peerWith(outside);
    rotating.keys.push({ publicKey: 'new', slot: 1, endpoints: ['198.51.100.2:51831'] });
    const old = session('wg0', 1);
    expect(step(0, [old], rotating)).toBe(`direct old ${outside}`);
    expect(step(1, [old, session('wgr0', 1, outside, 'new')], rotating)).toBe(
      `relayed new ${outside}`,
    );
    expect(step(2, [old, session('wg0', 1, outside, 'new')], rotating)).toBe(
      `direct new ${outside}`,
    );
  });
});

describe('the path to a manager over TCP', () => {
  const local = '127.0.0.1:40000';
  const manager = peerWith(outside);

  function overTcp() {
    const paths = new PathFinder(undefined, () => true);
    const observe = (now: number, ...found: Peer[]): string => {
      paths.observe(own, [manager], found, now);
      const wish = paths.tcpWishes.map(({ mayReturn }) => (mayReturn ? 'wished' : 'for long'));
      return [paths.endpointOf('old'), paths.viaOf(manager, now) ?? 'open', ...wish].join(' ');
    };
    return { paths, observe };
  }

  it('is wanted when UDP has been silent, and kept while it works', () => {
    const { paths, observe } = overTcp();
    expect([observe(0), observe(tcpAfterMs)]).toEqual([
      `${outside} open`,
      `${outside} open wished`,
    ]);
    paths.setTcpPaths([{ publicKey: 'old', endpoint: local }]);
    expect(observe(silenceMs)).toBe(`${local} none wished`);
    expect(observe(silenceMs + 1, session('wg0', 1, local))).toBe(`${local} tcp wished`);
  });

  it('is kept by a new agent', () => {
    expect(overTcp().observe(0, session('wg0', 1, local))).toBe(`${local} tcp wished`);
  });

  it('ends when UDP answers, and stays for long if that was in vain', () => {
    const { paths, observe } = overTcp();
    paths.setTcpPaths([{ publicKey: 'old', endpoint: local, returnTo: outside }]);
    expect(observe(0, session('wg0', 1, local))).toBe(`${outside} udp`);
    paths.setTcpPaths([]);
    expect(observe(1, session('wg0', 1, local))).toBe(`${outside} udp`);
    expect(observe(silenceMs, session('wg0', 1))).toBe(`${outside} none for long`);
    for (const bytes of [2, 3]) observe(returnPauseMs + bytes, session('wg0', bytes, local));
    expect(paths.tcpWishes).toMatchObject([{ mayReturn: true }]);
  });
});
