// A service as users see it. libs/share/src/services/backends.ts decides which endpoints are its backends, and which of them serve.

import { addressesOfEachService } from '@skein/address-service';
import { maxListedBackends, type Backend, type ServiceView } from '@skein/contracts';
import {
  composeWarnings,
  faultsOfLabels,
  usedAddressesOf,
  type ServiceBackend,
} from '@skein/share';
import type { EndpointEntry, KnownService, NetworkEntry } from '../state/entries';

const maxFaults = 10;

export function serviceView(
  network: NetworkEntry,
  service: KnownService,
  { nowMs, keepMs }: { readonly nowMs: number; readonly keepMs: number },
): ServiceView {
  const { name, record } = service;
  const { options, backends } = service.describe();
  const all = backends.map((backend) => backendOf(name, backend));
  all.sort((a, b) => (a.name < b.name ? -1 : 1));
  const live = all.filter((each) => each.state === 'live').length;
  const isImplied = record?.isImplied === true;
  const isIdle = isImplied && all.length === 0;
  const faults = faultsOf(network, service, backends, options !== undefined);
  return {
    network: network.name,
    networkId: network.id,
    name,
    addresses: record?.addresses ?? [],
    ...(options && { options }),
    ...(record && !isImplied && { declared: record.created, labels: record.labels }),
    ...(isIdle && { expiresAt: (record.idleSince ?? nowMs) + keepMs }),
    ...(faults.length > 0 && { faults }),
    live,
    suspended: all.length - live,
    backends: all.slice(0, maxListedBackends),
    revision: backends.reduce(
      (latest, { endpoint }) => Math.max(latest, endpoint.revision),
      record?.revision ?? 0,
    ),
  };
}

function backendOf(service: string, { endpoint, reason }: ServiceBackend<EndpointEntry>): Backend {
  const { id: endpointId, name, host, checkFaults = {} } = endpoint;
  const sharedName = endpoint.shared?.name;
  const backend = {
    endpointId,
    name,
    ...(sharedName && { sharedName }),
    host,
    addresses: usedAddressesOf(endpoint),
  };
  if (reason === undefined) return { ...backend, state: 'live' };
  const hasDetail = reason === 'check_failing' && Object.hasOwn(checkFaults, service);
  return {
    ...backend,
    state: 'suspended',
    reason,
    ...(hasDetail && { detail: checkFaults[service] }),
  };
}

function faultsOf(
  network: NetworkEntry,
  { record, isBalanced }: KnownService,
  backends: readonly ServiceBackend<EndpointEntry>[],
  hasOptions: boolean,
): string[] {
  const faults = new Set<string>();
  if ((record?.addresses?.length ?? 0) < addressesOfEachService(network)) {
    faults.add(
      "It is waiting for an address. If this lasts, look for free ones with 'skein network addresses'",
    );
  } else if (hasOptions && !isBalanced) {
    faults.add(
      'Its options have no effect until it has a published port, or its network has --services vip',
    );
  }
  for (const { endpoint } of backends) {
    for (const fault of faultsOfLabels(endpoint.labels)) faults.add(fault.slice(0, 512));
  }
  for (const warning of composeWarnings(backends.map(({ endpoint }) => endpoint)))
    faults.add(warning);
  return [...faults].slice(0, maxFaults);
}
