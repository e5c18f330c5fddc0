// Lets the host with the lower id begin the handshakes of new keys. Two peers get a key at the same moment. If their handshakes cross,
// both fail, or wireguard-go reports a session that carries packets in one direction only.
//
// A keepalive is what begins a handshake, so the host with the higher id has none while it waits.

import type { Time } from '@skein/basics';
import type { PlannedPeer, TunnelPlan } from '@skein/dataplane';
import { usesOldKey } from './tunnel-plan';

/** The wait is in vain if the other host began before this one had the key. That delays an attach, but no packet during a rotation. */
const waitMs = { withoutSession: 100, besideSession: 750 } as const;

type Keys = readonly { readonly publicKey: string }[];

export class HandshakeOrder {
  /** By host id. */
  #waitsUntil = new Map<string, number>();

  constructor(
    private readonly self: string,
    private readonly time: Pick<Time, 'monotonicMs'>,
  ) {}

  /** `reached`: the peers that have a session. */
  apply(
    plan: TunnelPlan | undefined,
    previous: TunnelPlan | undefined,
    reached: ReadonlySet<string>,
  ): TunnelPlan | undefined {
    const [before, now] = [this.#waitsUntil, this.time.monotonicMs()];
    this.#waitsUntil = new Map();
    if (plan === undefined) return undefined;
    const earlier = new Map(previous?.peers.map(({ host, keys }) => [host, keys]));
    const hasNewOwnKey = hasNew(plan.keys, previous?.keys);
    const peers = plan.peers.map((peer): PlannedPeer => {
      const { host, keys } = peer;
      if (this.self < host || (reached.has(host) && !usesOldKey(plan, peer))) return peer;
      const until =
        hasNewOwnKey || hasNew(keys, earlier.get(host))
          ? now + (reached.has(host) ? waitMs.besideSession : waitMs.withoutSession)
          : (before.get(host) ?? now);
      if (now >= until) return peer;
      this.#waitsUntil.set(host, until);
      return { ...peer, keepaliveSeconds: undefined };
    });
    return { ...plan, peers };
  }
}

function hasNew(keys: Keys, before: Keys = []): boolean {
  return keys.some(({ publicKey }) => before.every((key) => key.publicKey !== publicKey));
}
