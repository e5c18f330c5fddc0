// The addresses of a network's services when the network changes: whether all can get theirs, and the commands that give them.

import {
  keys,
  SkeinError,
  type commandContract,
  type NetworkCommand,
  type NetworkRecord,
  type ReplyOf,
} from '@skein/contracts';
import { checkRoomForServices } from '@skein/ipam';
import type { CallOptions, Store } from '@skein/store-client';
import { hasServiceAddresses } from '@skein/share';
import { readNetworkContent } from './network-content';

type ServicesCommand = Extract<NetworkCommand, { kind: 'settleServices' | 'restoreServices' }>;

/** Invariant (P1): after a restore, any free address may be in use until the hosts have reported. */
export const unlessRestored = { key: keys.restored, revision: 0 } as const;

/** Throws `pool_exhausted` or `limit_reached` if the change needs addresses that not all services can get. */
export async function demandRoomForServices(
  before: NetworkRecord,
  network: NetworkRecord,
  { store, options, now }: { store: Store; options: CallOptions; now: number },
): Promise<void> {
  const hasMoreServices = before.services === 'auto' && network.services === 'vip';
  if (!hasMoreServices && addressesOfEachService(network) <= addressesOfEachService(before)) return;
  const { revision } = await store.range({ key: keys.network(network.id) }, options);
  const records = await readNetworkContent(store, { networkId: network.id, revision }, options);
  const room = checkRoomForServices({ ...records, network, networkRevision: revision }, now);
  if (!room.ok) throw SkeinError.fromBody({ ...room.refusal, field: 'services' });
}

/** Sends the command until all of its services are done. */
export async function sendInBatches(
  command: ServicesCommand,
  send: (command: NetworkCommand) => Promise<ReplyOf<typeof commandContract>>,
): Promise<void> {
  let { next } = await send(command);
  while (next !== undefined) ({ next } = await send({ ...command, from: next }));
}

/** Returns the number of addresses of each service that needs any. */
export function addressesOfEachService(network: NetworkRecord): number {
  const families = new Set(network.subnets.map(({ cidr }) => cidr.includes(':')));
  return hasServiceAddresses(network) ? families.size : 0;
}
