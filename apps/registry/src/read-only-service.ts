// The registry while the store is full and no replica can become active. It answers what the committed state and the history tell.
// Everything else needs the activation: without its fence, an answer to a host could contradict that of a replica that has just become active.

import {
  addressHistoryContract,
  eventsContract,
  getEndpointContract,
  getHostContract,
  getNetworkContract,
  getServiceContract,
  hostNetworksContract,
  listEndpointsContract,
  listHostsContract,
  listJoinTokensContract,
  listNetworksContract,
  listServicesContract,
  SkeinError,
  stateRoot,
  type Compare,
  type Contract,
} from '@skein/contracts';
import { stopServing, type Messenger } from '@skein/messaging';
import type { RunningApplication } from '@skein/service-boot';
import { handlersOf, type RegistryServiceParts } from './registry-service';
import { serveRegistry } from './requests';

const reads: ReadonlySet<Contract> = new Set<Contract>([
  listNetworksContract,
  getNetworkContract,
  listEndpointsContract,
  getEndpointContract,
  listHostsContract,
  getHostContract,
  hostNetworksContract,
  listServicesContract,
  getServiceContract,
  listJoinTokensContract,
  addressHistoryContract,
  eventsContract,
]);

/** Never holds, so nothing could be committed with it. */
const closedFence: Compare = { key: stateRoot, target: 'createRevision', operator: '<', value: 0 };

export function startReading(parts: RegistryServiceParts): RunningApplication {
  const serve: Messenger['serve'] = (contract, handler, options) =>
    parts.messenger.serve(contract, reads.has(contract) ? handler : refuse, options);
  const handlers = handlersOf(
    parts,
    () => closedFence,
    () => false,
  );
  const servings = serveRegistry({ ...handlers, messenger: { serve } });
  return { close: () => stopServing(servings) };
}

/** Not `no_space`, which would tell a repeated request that its earlier attempts had no effect (P7). */
function refuse(): never {
  throw new SkeinError(
    'unavailable',
    "The store is full, so the registry only reads: run 'skein doctor' to see how to free space",
  );
}
