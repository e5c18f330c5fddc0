// The connections for the figure `encrypted`: an encrypted network of Skein, a hand-made VXLAN device over the same kind of WireGuard, and
// that WireGuard alone. The hand-made one has Skein's MTU, and no bridge, sandbox or filter.

import type { Places, Stack } from '@skein/harness';
import { netnsOfHost } from '@skein/local-cluster';
import { wireguardSupport } from '@skein/netlink';
import { answered } from '../bench-run';
import type { Way } from './transfer';
import { namespaceWay, type NamedWay } from './ways';

export const handMade = 'hand-made VXLAN';

export interface EncryptedWays {
  readonly wireguard: 'module' | 'program';
  /** Skein, the hand-made VXLAN, and plain WireGuard. */
  readonly ways: readonly [NamedWay, NamedWay, NamedWay];
}

const network = 'bench-encrypted';
const vxlanBytes = 50;
const sides = [1, 2] as const;
const netnsOf = (side: number): string => netnsOfHost(`h${side}`);

/** Returns the reason if this machine can't. */
export async function buildEncryptedWays(
  stack: Stack,
  places: Places,
): Promise<EncryptedWays | string> {
  const support = await wireguardSupport();
  if (support.kind === 'none') return `the kernel lacks the module wireguard, and ${support.lack}`;
  if ((await places.script(['command -v wg || true'])) === '')
    return 'wireguard-tools is not installed';
  const subnets = [{ cidr: '10.253.0.0/24' }];
  await stack.ask('POST', '/v1/networks', { name: network, subnets, encrypted: true });
  const skein = await namespaceWay(stack, network);
  const mtu = Number(
    /mtu (\d+)/.exec(await places.run(skein.client, ['ip', 'link', 'show', 'eth0']))?.[1],
  );
  await places.script([
    ...sides.map((side) => `key${side}=$(wg genkey)`),
    ...sides.flatMap((side) => buildSide(side, mtu, support.kind)),
  ]);
  const to = (address: string): Way => ({
    client: { at: 'netns', name: netnsOf(1) },
    server: { at: 'netns', name: netnsOf(2) },
    address,
  });
  const ways = [
    { name: 'skein', way: skein },
    { name: handMade, way: to('10.249.1.2') },
    { name: 'plain WireGuard', way: to('10.249.0.2') },
  ] as const;
  for (const { way } of ways) await answered(places, way);
  return { wireguard: support.kind, ways };
}

function buildSide(side: number, mtu: number, kind: EncryptedWays['wireguard']): string[] {
  const [other, device] = [3 - side, `bench-wg${side}`];
  const peer = `peer $(echo $key${other} | wg pubkey) endpoint 192.0.2.${other}:51820 allowed-ips 10.249.0.${other}`;
  const inside = `nsenter --net=/run/netns/${netnsOf(side)}`;
  return [
    // In a session of its own, as Skein's is: the scheduler divides a busy machine among sessions.
    kind === 'module'
      ? `ip link add ${device} type wireguard`
      : `setsid --wait wireguard-go ${device}`,
    `sh -c "echo $key${side} | wg set ${device} private-key /dev/stdin listen-port 51820 ${peer}"`,
    `ip addr add 10.249.0.${side}/24 dev ${device}`,
    `ip link set ${device} mtu ${mtu + vxlanBytes} up`,
    // Another port than Skein's, whose filter is no part of this.
    `ip link add bench-in-wg mtu ${mtu} type vxlan id 1 local 10.249.0.${side} remote 10.249.0.${other} dstport 4790`,
    `ip addr add 10.249.1.${side}/24 dev bench-in-wg`,
    'ip link set bench-in-wg up',
  ].map((command) => `${inside} ${command}`);
}
