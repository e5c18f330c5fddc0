import { expect, it } from '@jest/globals';
import type { TunnelPlan } from '@skein/dataplane';
import { HandshakeOrder } from './handshake-order';

const hosts = ['h1', 'h3'];

/** Of h2. Each host has the keys `0` and, if it rotates, `1`. All send with the keys `sendsWith`. */
function planOf(rotating: readonly string[], sendsWith = 0): TunnelPlan {
  const keysOf = (host: string) =>
    ([0, 1] as const)
      .slice(0, rotating.includes(host) ? 2 : 1)
      .map((slot) => ({ publicKey: `${host}/${slot}`, slot, port: slot }));
  return {
    keys: keysOf('h2'),
    peers: hosts.map((host) => ({
      host,
      keys: keysOf(host),
      keepaliveSeconds: 25,
      send: { ownKey: `h2/${sendsWith}`, peerKey: `${host}/${sendsWith}` },
    })),
  };
}

/** The first moment at which each peer has its keepalive. */
function beginnings(
  previous: TunnelPlan | undefined,
  planAt: (now: number) => TunnelPlan,
  reached: readonly string[],
): Record<string, number> {
  let now = 0;
  const handshakeOrder = new HandshakeOrder('h2', { monotonicMs: () => now });
  const found: Record<string, number> = {};
  for (let plan = previous; now < 2_000; now += 10) {
    plan = handshakeOrder.apply(planAt(now), plan, new Set(reached));
    for (const { host, keepaliveSeconds } of plan?.peers ?? [])
      if (keepaliveSeconds === 25) found[host] ??= now;
  }
  return found;
}

it('lets a new peer with a lower id begin', () => {
  expect(beginnings(undefined, () => planOf([]), [])).toEqual({ h1: 100, h3: 0 });
});

it.each([[['h2']], [['h1', 'h3']]])('waits longer while %j rotate', (rotating) => {
  expect(beginnings(planOf([]), () => planOf(rotating), hosts)).toEqual({ h1: 750, h3: 0 });
});

it('waits again for each new key', () => {
  const planAt = (now: number) => planOf(now < 200 ? ['h2'] : ['h1', 'h2']);
  expect(beginnings(planOf([]), planAt, hosts)).toEqual({ h1: 950, h3: 0 });
});

it('ends the wait when the newest keys have a session', () => {
  const planAt = (now: number) => planOf(['h1', 'h2', 'h3'], now < 30 ? 0 : 1);
  expect(beginnings(planOf([]), planAt, hosts)).toEqual({ h1: 30, h3: 0 });
});

it('does not wait when an agent starts with the plan of the one before', () => {
  expect(beginnings(planOf([]), () => planOf([]), [])).toEqual({ h1: 0, h3: 0 });
});
