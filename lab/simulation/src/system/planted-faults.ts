// Faults that can be planted in a part of the system to show that the checkers find them. Each stands for a mistake that could be made in
// that part.

import { keys, type Compare } from '@skein/contracts';
import type { Program } from '@skein/registry';
import type { Store } from '@skein/store-client';
import type { CommittedHistory } from './committed';
import type { RegistryAlterations } from './registry-replica';
import { withTransactions } from './store-wrap';

export const plantedSystemFaults = [
  /** An attach does not check that the record of its host is unchanged. */
  'no-host-compare',
  /** A registry still commits after another replica has become the active one. */
  'registry-not-fenced',
  /** An agent answers a push before it has programmed it. */
  'early-answer',
  /** Addresses are committed without checking their records or the fencing token. */
  'addresses-not-compared',
  /** An actor still commits addresses after another replica has taken over its network. */
  'ipam-not-fenced',
  /** An interrupted release of addresses is never completed. */
  'sweep-off',
  /** When a host goes down, its endpoints are deleted as if it were gone for good. */
  'suspended-forgotten',
  /** Every host receives every network. */
  'shares-for-all',
  /** A revision counts as programmed as soon as it was sent. */
  'sent-is-acknowledged',
  /** A change of rules is answered before the hosts have it. */
  'rules-not-awaited',
] as const;
/** These show only with encrypted networks. */
export const plantedTunnelFaults = [
  /** A network counts as encrypted after its first stage. */
  'encrypted-at-once',
  /** A new key replaces the old one without waiting for the peers. */
  'old-key-withdrawn-at-once',
] as const;
export type PlantedSystemFault = (typeof plantedSystemFaults | typeof plantedTunnelFaults)[number];

export function alterRegistry(
  planted: PlantedSystemFault | null,
  dependencies: RegistryAlterations,
  committed: CommittedHistory,
): RegistryAlterations {
  switch (planted) {
    case 'registry-not-fenced':
      return {
        ...dependencies,
        store: comparing(dependencies.store, ({ key }) => !key.startsWith(keys.actors)),
      };
    case 'suspended-forgotten':
      return { ...dependencies, store: forgetting(dependencies.store, endpointKeys(committed)) };
    case 'encrypted-at-once':
      return rewriting(
        dependencies,
        '"encryptionStage":"moving"',
        '"encryptedSince":{"at":1,"revision":1}',
      );
    case 'old-key-withdrawn-at-once':
      return rewriting(dependencies, /(?<="keys":\[)\{[^}]*\},/, '');
    case 'shares-for-all':
      return { ...dependencies, program: sendingAllNetworks(dependencies.program, committed) };
    case 'sent-is-acknowledged':
      return {
        ...dependencies,
        program: (host, request) => {
          const { revision, digest } = request;
          void dependencies.program(host, request).catch(() => undefined);
          const faults: [] = [];
          return Promise.resolve({
            host,
            bootId: '',
            programmed: revision,
            digest,
            snapshotWanted: false,
            faults,
          });
        },
      };
    default:
      return dependencies;
  }
}

export function alterAllocation(
  planted: PlantedSystemFault | null,
  compare: readonly Compare[],
): readonly Compare[] {
  if (planted === 'addresses-not-compared') return [];
  if (planted === 'no-host-compare')
    return compare.filter(({ key }) => !key.startsWith(keys.hosts));
  if (planted === 'ipam-not-fenced') {
    return compare.filter(({ key }) => !key.startsWith(keys.actors));
  }
  return compare;
}

type EndpointKeys = (hosts: readonly string[]) => string[];

function endpointKeys({ state }: CommittedHistory): EndpointKeys {
  return (hosts) =>
    [...state.endpoints()]
      .filter(({ host }) => hosts.includes(host))
      .map(({ networkId, id }) => keys.endpoint(networkId, id));
}

function sendingAllNetworks(program: Program, { state }: CommittedHistory): Program {
  return (host, request) => {
    if (request.kind !== 'snapshot') return program(host, request);
    const all = state.hosts().flatMap(({ id }) => state.shareOf(id).networks);
    return program(host, { ...request, share: { ...request.share, networks: all } });
  };
}

function rewriting(dependencies: RegistryAlterations, text: string | RegExp, by: string) {
  const store = altered(dependencies.store, ({ success = [], ...request }) => ({
    ...request,
    success: success.map((each) =>
      each.type === 'put' ? { ...each, value: each.value.replace(text, by) } : each,
    ),
  }));
  return { ...dependencies, store };
}

function comparing(store: Store, isKept: (compare: Compare) => boolean): Store {
  return altered(store, (request) => ({
    ...request,
    compare: (request.compare ?? []).filter(isKept),
  }));
}

function forgetting(store: Store, endpointKeysOf: EndpointKeys): Store {
  return altered(store, (request) => {
    const down = (request.success ?? []).flatMap((operation) => {
      if (operation.type !== 'put' || !operation.key.startsWith(keys.hosts)) return [];
      const record = JSON.parse(operation.value) as { id: string; state: string };
      return record.state === 'down' ? [record.id] : [];
    });
    if (down.length === 0) return request;
    const deletes = endpointKeysOf(down).map((key) => ({ type: 'delete' as const, key }));
    return { ...request, success: [...(request.success ?? []), ...deletes] };
  });
}

type Transactions = Parameters<Store['txn']>;

function altered(store: Store, alter: (request: Transactions[0]) => Transactions[0]): Store {
  return withTransactions(store, (request, options) => store.txn(alter(request), options));
}
