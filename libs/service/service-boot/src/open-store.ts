// Opens the store that the settings select: Skein's managers, or an external etcd.

import type { DynamicModule, Type } from '@nestjs/common';
import type { Messenger } from '@skein/messaging';
import { StoreClient, UserRequests, type Store } from '@skein/store-client';
import type { ServiceDependencies } from './boot-service';
import { STORE, STORE_REQUESTS } from './start-module';

export interface OpenedStore {
  readonly store: Store;
  /** Sends users' requests to services, and answers those to the managers if there are none. */
  readonly requests: Pick<Messenger, 'request' | 'connected'>;
  /** The store is an external etcd. */
  readonly isExternal: boolean;
}

export async function openStore({
  common,
  messenger,
  atStop,
  meter,
}: Pick<ServiceDependencies, 'common' | 'messenger' | 'atStop' | 'meter'>): Promise<OpenedStore> {
  if (common.store === undefined) {
    const store = StoreClient.connect(messenger);
    return { store, requests: new UserRequests(store, messenger), isExternal: false };
  }
  // Loaded on demand: a service on managers needs no memory for it.
  const { EtcdRequests, EtcdStore, etcdAccess } = await import('@skein/store-etcd');
  const store = new EtcdStore({
    ...etcdAccess(common.store, common),
    onAnswer: (method, ms, code) =>
      meter.observe('etcdRequestDuration', ms / 1_000, { method, code }),
  });
  atStop(() => store.close());
  return { store, requests: new EtcdRequests(store, messenger), isExternal: true };
}

/** Opens the store and provides it to the module as `STORE`. */
export async function withStore(
  module: Type,
  dependencies: ServiceDependencies,
): Promise<DynamicModule> {
  const { store, requests } = await openStore(dependencies);
  const providers = [
    { provide: STORE, useValue: store },
    { provide: STORE_REQUESTS, useValue: requests },
  ];
  return { module, providers };
}
