// The world of the scenario for the tunnel: that of the services, with keys for its hosts, and counters on the link between them.

import { generateKeyPairSync } from 'node:crypto';
import type { PlannedPeer, Slot, TunnelPlan } from '@skein/dataplane';
import { eventually } from '@skein/waiting';
import type { Outcome } from '../support/reconciled-host';
import { agentOf, service, shareOf, type Options } from '../support/services-world';
import { sh } from '../support/shell';

export const hostIds = ['h1', 'h2', 'h3'] as const;
export type Host = (typeof hostIds)[number];
const vtepOf = (host: Host): string => `192.0.2.${host.slice(1)}`;

const privateKeys: Record<string, string> = {};

export function newKey(slot: Slot) {
  const { x = '', d = '' } = generateKeyPairSync('x25519').privateKey.export({ format: 'jwk' });
  const base64 = (text: string): string => Buffer.from(text, 'base64url').toString('base64');
  privateKeys[base64(x)] = base64(d);
  return { publicKey: base64(x), slot, port: 51_830 + slot };
}
type Key = ReturnType<typeof newKey>;

/** What the next `program` gives a host. Pairs are written as "h1 h2", in this order. */
export const world = {
  options: {} as Options,
  /** Oldest first. */
  keys: { h1: [newKey(0)], h2: [newKey(0)], h3: [newKey(0)] } as Record<Host, Key[]>,
  /** Whether hosts send with the newest keys. */
  isRenewed: false,
  hasPeers: false,
  indirect: [] as string[],
  /** h1 and h2 have the relay h3. */
  relay: 'none' as 'none' | 'ready' | 'used',
};

function peerOf(self: Host, host: Host): PlannedPeer {
  const pair = [self, host].sort().join(' ');
  const sender = (of: Host): string => world.keys[of].at(world.isRenewed ? -1 : 0)?.publicKey ?? '';
  const relay = pair === 'h1 h2' ? world.relay : 'none';
  return {
    host,
    keys: world.keys[host].map(({ publicKey, slot, port }) => ({
      publicKey,
      slot,
      endpoint: `${vtepOf(host)}:${port}`,
    })),
    keepaliveSeconds: 25,
    ...(world.indirect.includes(pair) && { isIndirect: true }),
    ...(relay !== 'none' && { relay: 'h3' }),
    send: {
      ownKey: sender(self),
      peerKey: sender(host),
      ...(relay === 'used' && { isRelayed: true }),
    },
  };
}

function planOf(self: Host): TunnelPlan | undefined {
  if (!world.hasPeers) return undefined;
  const others = hostIds.filter((host) => host !== self && world.keys[host].length > 0);
  return {
    keys: world.keys[self],
    ...(self === 'h3' && world.relay !== 'none' && { isRelay: true }),
    peers: others.map((host) => peerOf(self, host)),
  };
}

const ports = (['tcp', 'udp'] as const).map((protocol) => ({
  protocol,
  port: 8080,
  targetPort: 80,
}));
const app = service({ b: 'serving' }, { ports });

/** One host after the other, so that each state between two shares carries traffic. */
export async function program(
  hosts: readonly Host[] = hostIds,
  options = world.options,
): Promise<Outcome[]> {
  const outcomes = [];
  for (const host of hosts) {
    const share = shareOf(host, options, [app]);
    const outcome = await agentOf(host).program(share, { plan: planOf(host), privateKeys });
    if (outcome.faults.length > 0) throw new Error(`${host}: ${outcome.faults.join('\n')}`);
    outcomes.push(outcome);
  }
  return outcomes;
}

/** Waits until each pair of keys has had a handshake, as an agent does before it sends with one. */
export async function handshakes(devices = /^wg/): Promise<void> {
  for (const host of hostIds) {
    await eventually(async () => {
      const peers = await agentOf(host).peers();
      const waiting = peers.filter(
        ({ device, status }) => devices.test(device) && !status?.hasSession,
      );
      if (waiting.length > 0)
        throw new Error(`${host} has no handshake: ${JSON.stringify(waiting)}`);
    });
  }
}

sh(`nft 'add table bridge link; add counter bridge link clear; add set bridge link cut { type ipv4_addr . ipv4_addr; }
  add chain bridge link passing { type filter hook forward priority -200; }
  add rule bridge link passing ip saddr . ip daddr @cut drop
  add rule bridge link passing udp dport 4789 counter name clear'`);

/** Reads a counter, and sets it to 0. */
export function take(counter: string, netns?: string): number {
  const inside = netns === undefined ? '' : `nsenter --net=/run/netns/${netns} `;
  return Number(/packets (\d+)/.exec(sh(`${inside}nft reset counter ${counter}`))?.[1]);
}

export const takeClearFrames = (): number => take('bridge link clear');

/** Only these two hosts can't reach each other. Without them, all can. */
export function cut(...pair: [Host, Host] | []): void {
  sh('nft flush set bridge link cut');
  const [one, other] = pair.map(vtepOf);
  if (one !== undefined)
    sh(`nft add element bridge link cut { ${one} . ${other}, ${other} . ${one} }`);
}
