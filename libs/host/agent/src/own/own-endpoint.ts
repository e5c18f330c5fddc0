// What a host knows about one of its own addresses, and how that corrects the committed endpoint. Pure.

import {
  checksSchema,
  descriptionSchema,
  engineSchema,
  type EndpointDescription,
  type Share,
  type ShareEndpoint,
  type ShareService,
} from '@skein/contracts';
import {
  groupsOf,
  hashText,
  hashToHex,
  projectOf,
  SelectorIndex,
  sharedEndpoint,
  type BackendState,
  type EndpointFact,
} from '@skein/share';
import * as z from 'zod';
import type { Correction } from '../current-share';
import type { ShareIntake } from '../share-intake';

const containerSchema = z.object({
  name: z.string(),
  id: z.string().optional(),
  /** It asks for its addresses, so no other container may get them by a guess. */
  isFixed: z.boolean().optional(),
  /** Podman lists it, so the agent can tell when it has been removed. */
  isListed: z.boolean().optional(),
});
export type Container = z.output<typeof containerSchema>;

export const ownEndpointSchema = z.object({
  /** A container gets a new id with each start. */
  id: z.string(),
  networkId: z.string(),
  addresses: z.array(z.string()),
  mac: z.string(),
  engine: engineSchema.optional(),
  /** `stopped`: the host may use the addresses again. `released`: it may not, and only remembers whose they were. */
  state: z.enum(['running', 'stopped', 'released']),
  /** Absent until the runtime has named it. */
  container: containerSchema.optional(),
  /** The runtime did not say which container starts, so `container` is still the one that had the addresses before. */
  isGuessed: z.boolean().optional(),
  /** The ids that the store may have for these addresses. Any other id there means that this record is outdated. */
  storedIds: z.array(z.string()),
  /** What the runtime has said, and the committed share does not show yet. */
  description: descriptionSchema.optional(),
  checks: checksSchema.optional(),
});
export type OwnEndpoint = z.output<typeof ownEndpointSchema>;

/** Whether the committed endpoint with these addresses says something else. */
export function isAhead(own: OwnEndpoint, stored: ShareEndpoint): boolean {
  if (own.state === 'running') return stored.id !== own.id || own.description !== undefined;
  return own.state === 'released' || stored.isKept !== true;
}

/** As if the registry got one description after the other. */
export function merged(
  earlier: EndpointDescription = {},
  later: EndpointDescription,
): EndpointDescription {
  const given = Object.entries(later).filter(([, value]) => value !== undefined);
  const { service: _, ...withoutService } = earlier;
  return { ...(isComplete(later) ? withoutService : earlier), ...Object.fromEntries(given) };
}

/** Such a description also removes a service that it does not name. */
function isComplete({ container, aliases }: EndpointDescription): boolean {
  return container !== undefined && aliases !== undefined;
}

export const unnamed = (id: string): string => `ep-${hashToHex(hashText(id)).slice(0, 12)}`;

/**
 * Further addresses are allowed by the registry alone. They stay while the store has them for a container of this name, and nobody else can
 * get them meanwhile (P1).
 */
export function allowedAddressesOf(
  endpoint: Pick<ShareEndpoint, 'id' | 'name'>,
  stored: ShareEndpoint,
): Pick<ShareEndpoint, 'allowedAddresses'> {
  const { allowedAddresses } = stored;
  const isSame = stored.id === endpoint.id || stored.name === endpoint.name;
  return allowedAddresses !== undefined && isSame ? { allowedAddresses } : {};
}

export function correctionOf(
  own: OwnEndpoint,
  stored: ShareEndpoint,
  committed: ShareIntake,
): Correction {
  const correction = { networkId: own.networkId, replaces: stored.id };
  if (own.state !== 'running') return correction;
  const services = committed.share.services?.filter((each) => each.networkId === own.networkId);
  const endpoint = itemOf(own, stored, committed.share, services ?? []);
  const network = committed.share.networks.find(({ id }) => id === own.networkId);
  const isDrained = network?.drainedHosts?.includes(stored.host) === true;
  const stateIn = (service: ShareService): BackendState => {
    const state = backendState(own, endpoint, stored, service);
    const oneStays = service.backends.some(
      (each) => each.host !== stored.host && each.state === 'serving',
    );
    return state === 'serving' && isDrained && oneStays ? 'draining' : state;
  };
  const states = (services ?? [])
    .filter((service) => isOfProject(own, service) && isBackend(endpoint, service, committed))
    .map((service) => [service.name, stateIn(service)] as const);
  return { ...correction, endpoint, backendOf: Object.fromEntries(states) };
}

/**
 * Invariant (P10): a container that starts gets nothing from the one that had its addresses. Its names come from its runtime, and its rights
 * from matching the committed rules against its own names and labels, as the registry would.
 */
function itemOf(
  own: OwnEndpoint,
  stored: ShareEndpoint,
  { networks, rules = [] }: Share,
  services: readonly ShareService[],
): ShareEndpoint {
  const { id, networkId, mac, engine, checks, description: said = {} } = own;
  const network = networks.find((each) => each.id === networkId);
  const base = stored.id === id ? stored : undefined;
  const names = base?.given ?? base;
  const { readiness = base?.unready ?? 'ready', listings = base?.listings } = said;
  const name = said.name ?? names?.name ?? unnamed(id);
  const fact: EndpointFact = {
    id,
    networkId,
    host: stored.host,
    mac,
    engine,
    checks,
    addresses: base?.addresses ?? own.addresses,
    isIpv6Disabled: said.isIpv6Disabled,
    name,
    aliases: (said.aliases ?? names?.aliases ?? []).filter((alias) => alias !== name),
    service: said.service ?? (isComplete(said) ? undefined : names?.service),
    labels: said.labels,
    unready: readiness === 'ready' ? undefined : readiness,
    sandbox: said.sandbox ?? base?.sandbox,
    defaultRoutes: unlessEmpty(said.defaultRoutes ?? base?.defaultRoutes),
    hostPorts: unlessEmpty(said.hostPorts ?? base?.hostPorts),
    listings: (network?.discovery === true && listings) || undefined,
  };
  const matching = (): string[] =>
    new SelectorIndex(groupsOf(rules.filter((rule) => rule.networkId === networkId))).keysOf(fact);
  const selectors = unlessEmpty(base && said.labels === undefined ? base.selectors : matching());
  // The name of a new service must not resolve to its backend, whose address a client might keep.
  const lacksAddress =
    network?.services === 'vip' && services.every((each) => each.name !== fact.service);
  const item = sharedEndpoint(lacksAddress ? { ...fact, service: undefined } : fact, stored.host);
  return { ...item, ...(selectors && { selectors }), ...allowedAddressesOf(item, stored) };
}

function unlessEmpty<Item>(list: Item[] | undefined): Item[] | undefined {
  return list?.length === 0 ? undefined : list;
}

/** Invariant (P13): a port of a label leads into no other project. Without its labels, a container is what the store says. */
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
  const own = endpoint.given ?? endpoint;
  if (own.service === name || own.aliases.includes(name)) return true;
  const hasService = (other: ShareEndpoint | undefined): boolean =>
    (other?.given ?? other)?.service === name;
  return own.name === name && !backends.some((each) => hasService(all.endpoint(each.endpointId)));
}

/** As in `backendStates` of libs/share, for a host that is up. */
function backendState(
  { checks = {} }: OwnEndpoint,
  { unready }: ShareEndpoint,
  stored: ShareEndpoint,
  { name, options, backends }: ShareService,
): BackendState {
  if (unready !== undefined) return unready === 'stopped' ? 'gone' : 'draining';
  if (options?.check === undefined) return 'serving';
  if (Object.hasOwn(checks, name)) return checks[name] === 'passing' ? 'serving' : 'draining';
  const otherServes = backends.some(
    ({ endpointId, state }) => endpointId !== stored.id && state === 'serving',
  );
  return otherServes ? 'draining' : 'serving';
}
