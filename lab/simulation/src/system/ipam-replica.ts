// One replica of the address service: the production controllers, router and network actors on the simulated network and clock.

import { AddressRouter, NetworkCatalog } from '@skein/address-service';
import { keys, type Compare } from '@skein/contracts';
import { silentLogger, type Conversations } from '@skein/messaging';
import { ServiceTransport } from '@skein/service-boot';
import type { Store, TransactionRequest } from '@skein/store-client';
import type { Time } from '@skein/basics';
import { IpamAddressesController } from '../../../../apps/ipam/src/addresses.controller';
import { IpamNetworksController } from '../../../../apps/ipam/src/networks.controller';
import { serveControllers } from '../serve-controllers';
import type { FencedCommit } from './checkers/activations';
import { pools } from './networks';
import { withTransactions } from './store-wrap';

export interface IpamOptions {
  readonly name: string;
  readonly store: Store;
  readonly messenger: Conversations;
  readonly time: Time;
  readonly restMs: number;
  readonly ttlMs: number;
  /** Lets a planted fault change the comparisons of a commit. */
  readonly alter: (compare: readonly Compare[]) => readonly Compare[];
  readonly onCommitted: (commit: FencedCommit) => void;
  /** An actor has thrown an error, which must never happen, whatever the faults. */
  readonly onFailure: (message: string) => void;
}

export function startIpamReplica(options: IpamOptions): void {
  const { name, messenger, time, restMs, ttlMs, onFailure } = options;
  const transport = new ServiceTransport(messenger);
  const router = new AddressRouter({
    store: observed(options),
    messenger,
    serveActor: (networkId) => transport.begin('actor', networkId),
    networkIdOf: async (reference) => reference,
    replica: name,
    restMs,
    activationTtlMs: ttlMs,
    logger: {
      ...silentLogger,
      error: (facts, message) => onFailure(`${message}: ${JSON.stringify(facts)}`),
    },
    time,
  });
  const catalog = new NetworkCatalog(options.store, pools, time, () => '');
  // Nothing asks for usage or an audit.
  const networks = new IpamNetworksController(catalog, router, null as never, null as never);
  serveControllers(transport, [new IpamAddressesController(router), networks]);
}

/** Reports the fencing token of each commit. */
function observed({ store, alter, onCommitted, onFailure }: IpamOptions): Store {
  return withTransactions(store, async (request, options) => {
    if (isReading(request) || isActivation(request)) return store.txn(request, options);
    const fence = fenceOf(request.compare);
    if (fence === undefined) onFailure('a commit does not compare its activation');
    const compare = [...alter(request.compare ?? [])];
    const reply = await store.txn({ ...request, compare }, options);
    const { revision } = reply;
    if (reply.succeeded) {
      if (fence !== undefined) onCommitted({ ...fence, revision });
    }
    return reply;
  });
}

/** A transaction that only reads confirms that an answer is current. */
function isReading({ success = [] }: TransactionRequest): boolean {
  return success.length > 0 && success.every(({ type }) => type === 'range');
}

function isActivation({ success = [] }: TransactionRequest): boolean {
  return success.some((operation) => 'key' in operation && operation.key.startsWith(keys.actors));
}

type Fence = Pick<FencedCommit, 'key' | 'fencing'>;

function fenceOf(compares: readonly Compare[] = []): Fence | undefined {
  const fence = compares.find(
    ({ key, target }) => target === 'createRevision' && key.startsWith(keys.actors),
  );
  return fence && { key: fence.key, fencing: Number(fence.value) };
}
