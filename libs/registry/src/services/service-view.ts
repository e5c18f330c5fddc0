// A service as users see it. libs/share/src/services/backends.ts decides which endpoints are its backends, and which of them serve.

import { addressesOfEachService } from '@skein/address-service';
import { maxListedBackends, type Backend, type ServiceView } from '@skein/contracts';
import {
  givenNames,
  allNamesOf,
  faultsOfLabels,
  isLive,
  projectNameOf,
  serviceNameOf,
  sharedEndpoint,
  soleOwnerOf,
  usedAddressesOf,
  type ServiceBackend,
  type ServiceOptions,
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
  const isIdle = isImplied && all.length === 0 && service.stoppedBackends().length === 0;
  const faults = faultsOf(network, service, backends, options);
  const own = backends.find(({ endpoint }) => serviceNameOf(endpoint) === name)?.endpoint;
  const project = own && projectNameOf(own);
  const resolvesTo = ownerIdOf(network, service, backends);
  return {
    network: network.name,
    networkId: network.id,
    name,
    addresses: record?.addresses ?? [],
    ...(record?.formerAddresses && { formerAddresses: record.formerAddresses }),
    ...(project && { project }),
    ...(resolvesTo && { resolvesTo }),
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

function ownerIdOf(
  network: NetworkEntry,
  { name, record }: KnownService,
  backends: readonly ServiceBackend<EndpointEntry>[],
): string | undefined {
  const bearers = backends
    .filter(({ reason }) => reason !== 'host_down' && reason !== 'second_copy')
    .map(({ endpoint }) => sharedEndpoint(endpoint, endpoint.host));
  const [first] = bearers;
  const isOwnName = first && givenNames(first).name === name && !first.wantsAddress;
  if (bearers.length === 1 && isOwnName) return first.id;
  const isUnbalanced = network.services === 'auto' && record?.addresses === undefined;
  return soleOwnerOf(name, bearers, isUnbalanced)?.id;
}

function backendOf(service: string, described: ServiceBackend<EndpointEntry>): Backend {
  const { endpoint, reason } = described;
  const { id: endpointId, name, host, checkFaults = {} } = endpoint;
  const sharedName = endpoint.shared?.name;
  const backend = { endpointId, name, sharedName, host, addresses: usedAddressesOf(endpoint) };
  if (isLive(described)) return { ...backend, state: 'live', ...(reason && { reason }) };
  const hasDetail = reason === 'check_failing' && Object.hasOwn(checkFaults, service);
  const detail = hasDetail && { detail: checkFaults[service] };
  return { ...backend, state: 'suspended', reason, ...detail };
}

/** Returns why the service's address or options do not work as they are set. */
export function settingFaultsOf(
  network: NetworkEntry,
  service: KnownService,
  { hasAddress, ...options }: ServiceOptions = {},
): string[] {
  const { record, isBalanced } = service;
  const needsAddresses = service.needsAddresses(network.services);
  const isAuto = network.services === 'auto';
  const faults = new Set<string>();
  if (needsAddresses && (record?.addresses?.length ?? 0) < addressesOfEachService(network)) {
    faults.add(
      "It is waiting for an address. If this lasts, look for free ones with 'skein network addresses'",
    );
  } else if (Object.keys(options).length > 0 && !isBalanced) {
    const other = isAuto
      ? 'a service address, which the label skein.service.address=true gives it'
      : 'its network has --services vip';
    faults.add(`Its options have no effect until it has a published port, or ${other}`);
  }
  if (!isAuto && hasAddress !== undefined && hasAddress !== needsAddresses)
    faults.add('Its option address has no effect until its network has --services auto');
  if (options.resetsOnFailure && options.check === undefined)
    faults.add('Its option reset-on-failure has no effect until it has a check');
  return [...faults];
}

function faultsOf(
  network: NetworkEntry,
  service: KnownService,
  backends: readonly ServiceBackend<EndpointEntry>[],
  options: ServiceOptions | undefined,
): string[] {
  const faults = new Set(settingFaultsOf(network, service, options));
  for (const { endpoint } of backends) {
    for (const fault of faultsOfLabels(endpoint.labels, allNamesOf(endpoint)))
      faults.add(fault.slice(0, 512));
  }
  return [...faults].slice(0, maxFaults);
}
