// Derives from a use what the registry would put into the share. Pure.

import type { Share, ShareEndpoint, ShareService } from '@skein/contracts';
import {
  givenNames,
  addressWishOf,
  allowedByLabel,
  egressGroupsOf,
  groupsOf,
  isSameService,
  isSecondCopyItem,
  keptEndpoint,
  ownershipOfItem,
  projectOf,
  SelectorIndex,
  serviceLabelsOf,
  serviceNameOf,
  sharedEndpoint,
  withoutOtherOwners,
  type EndpointFact,
} from '@skein/share';
import { isRunning, keptAs } from '@skein/uses';
import { holdsFloating } from './current-share';
import type { NewerUse } from './newer-uses';
import { namesakesIn, placementOfUse } from './placements';
import type { ShareIntake } from './share-intake';
import { isComplete, unnamed, type OwnEndpoint } from './own-endpoint';

export function newerUseOf(
  own: OwnEndpoint,
  stored: ShareEndpoint,
  committed: ShareIntake,
): NewerUse {
  const { networkId, description } = own;
  if (!isRunning(own))
    return { networkId, replaces: stored.id, ...keptFieldOf(own, stored, committed.share) };
  const endpoint = itemOf(own, stored, committed.share);
  const services = (committed.share.services ?? [])
    .filter((service) => service.networkId === networkId && isOfProject(own, service))
    .filter((service) => isBackend(endpoint, service, committed))
    .map(({ name }) => name);
  const facts = { checks: description?.checks, labels: serviceLabelsOf(description?.labels) };
  return { networkId, replaces: stored.id, endpoint, services, ...facts };
}

/** Invariant (P16): a stopped container keeps its names and its service, also without a manager. */
function keptFieldOf(
  own: OwnEndpoint,
  stored: ShareEndpoint,
  share: Share,
): Pick<NewerUse, 'kept'> {
  const { id, networkId, addresses, mac, stamp: use, description: said = {} } = own;
  if (own.state !== 'stopped' || keptAs(own) === 'spare' || said.name === undefined) return {};
  const placement = placementOfUse(own, stored, share);
  if (placement === undefined || (stored.placement && isSameService(stored.placement, placement)))
    return {};
  const { name, aliases = [], service, labels } = said;
  const names = { name, aliases, service, labels, placement };
  return {
    kept: keptEndpoint({ id, networkId, host: stored.host, addresses, mac, use, ...names }),
  };
}

/** Whether the service needs an address, and no manager has given it one yet. */
export function lacksAddress(
  { networks, services = [] }: Share,
  networkId: string,
  endpoint: Pick<EndpointFact, 'service' | 'labels' | 'placement'> = {},
  isWantedByDefault = false,
): boolean {
  const name = serviceNameOf(endpoint);
  const network = networks.find(({ id }) => id === networkId);
  if (name === undefined || network?.services !== 'vip') return false;
  const isWanted = addressWishOf(endpoint.labels, name) ?? isWantedByDefault;
  if (network.hasAutoServices && !isWanted) return false;
  return !services.some((each) => each.networkId === networkId && each.name === name);
}

/**
 * Invariant (P10): a container that starts gets nothing from the one that had its addresses. Its
 * names come from its runtime, and its rights from matching the committed rules against its own
 * names and labels.
 */
function itemOf(own: OwnEndpoint, stored: ShareEndpoint, share: Share): ShareEndpoint {
  const { id, networkId, mac, engine, description: said = {} } = own;
  const { host } = stored;
  const network = share.networks.find((each) => each.id === networkId);
  const base = stored.id === id && !stored.isKept ? stored : undefined;
  const names = base && givenNames(base);
  const { readiness = base?.unready ?? 'ready', listings = base?.listings } = said;
  const name = said.name ?? base?.sharedName ?? names?.name ?? unnamed(id);
  const aliases = said.aliases ?? names?.aliases ?? [];
  const allowed = (network ? allowedByLabel(network, said.labels) : []).filter(
    (text) => text.includes('/') || holdsFloating(share, stored, text),
  );
  const fact: EndpointFact = {
    id,
    networkId,
    host,
    mac,
    engine,
    use: own.stamp,
    placement: placementOfUse(own, stored, share),
    checks: said.checks,
    addresses: base?.addresses ?? own.addresses,
    allowedAddresses: base?.allowedAddresses ?? unlessEmpty(allowed),
    isIpv6Disabled: said.isIpv6Disabled,
    name,
    aliases: aliases.filter((alias) => alias !== name),
    service: said.service ?? (isComplete(said) ? undefined : names?.service),
    labels: said.labels,
    unready: readiness === 'ready' ? undefined : readiness,
    sandbox: said.sandbox ?? base?.sandbox,
    defaultRoutes: unlessEmpty(said.defaultRoutes ?? base?.defaultRoutes),
    hostPorts: unlessEmpty(said.hostPorts ?? base?.hostPorts),
    listings: (network?.discovery === true && listings) || undefined,
  };
  const rules = (share.rules ?? []).filter((rule) => rule.networkId === networkId);
  const matching = (): string[] =>
    new SelectorIndex([...groupsOf(rules), ...egressGroupsOf(network ?? {})]).keysOf(fact);
  const selectors = unlessEmpty(base && said.labels === undefined ? base.selectors : matching());
  // The name of a new service must not resolve to its backend, whose address a client might keep.
  const service = lacksAddress(share, networkId, fact) ? undefined : fact.service;
  const item = sharedEndpoint({ ...fact, service }, host);
  const ofLabels = said.labels === undefined && base && fieldsOfLabels(base);
  return { ...item, ...ofLabels, ...(selectors && { selectors }) };
}

const labelFields = ['hostname', 'project', 'plainName', 'wantsAddress', 'user'];

function fieldsOfLabels(item: ShareEndpoint): Partial<ShareEndpoint> {
  return Object.fromEntries(Object.entries(item).filter(([field]) => labelFields.includes(field)));
}

function unlessEmpty<Item>(list: Item[] | undefined): Item[] | undefined {
  return list?.length === 0 ? undefined : list;
}

/** Invariant (P13): a port of a label leads into no other project. */
function isOfProject(
  { id, description }: OwnEndpoint,
  { onlyOf, backends }: ShareService,
): boolean {
  if (onlyOf === undefined) return true;
  if (description?.labels === undefined) return backends.some((each) => each.endpointId === id);
  return projectOf(description) === onlyOf.project;
}

/** A container that only happens to be named like the service of others is no backend. */
function isBackend(endpoint: ShareEndpoint, service: ShareService, all: ShareIntake): boolean {
  const { backends } = service;
  const name = service.onlyOf?.service ?? service.name;
  const own = givenNames(endpoint);
  const isMember = [name, service.name].includes(own.service ?? '') || own.aliases.includes(name);
  if (isSecondCopyItem(endpoint) || (!isMember && own.name !== name)) return false;
  const others = backends.flatMap(({ endpointId }) => all.endpoint(endpointId) ?? []);
  const stopped = () => namesakesIn(all.share, service.networkId, name).map(({ item }) => item);
  const bearers = withoutOtherOwners(name, [...others, endpoint], ownershipOfItem, stopped);
  if (!bearers.includes(endpoint)) return false;
  return isMember || !others.some((other) => givenNames(other).service === name);
}
