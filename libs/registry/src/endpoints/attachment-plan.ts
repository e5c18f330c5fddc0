// Checks a request to attach endpoints against the view, and builds the command for it. Pure: the view and ids are passed in.

import {
  demandWithin,
  featureMissing,
  jsonBytes,
  hostTooOld,
  isTooOld,
  keys,
  lackedBy,
  SkeinError,
  unmetNeeds,
  type AllocationRequest,
  type EndpointRecord,
  type EndpointSpec,
  type NetworkCommand,
  type RequestKey,
} from '@skein/contracts';
import { cidr, overlaps } from '@skein/ip';
import { allowedIn, isProtected } from '@skein/share';
import { demandEnrolled } from '../hosts/enrolments';
import type { FreshView } from '../state/fresh-view';
import type { HostEntry, NetworkEntry } from '../state/entries';
import { longNameOf, type Draft } from './described-record';
import { demandRouting } from './routing-need';

/** An endpoint to attach: the request's specification, with id, name and host. */
export interface Planned {
  readonly id: string;
  readonly name: string;
  readonly spec: EndpointSpec;
  readonly host: HostEntry;
  /** Position in the request, for errors that name a field. */
  readonly index: number;
  /** The container engine that moves the interface into its sandbox. */
  readonly engine?: EndpointRecord['engine'];
  readonly container?: EndpointRecord['container'];
  readonly device?: EndpointRecord['device'];
  /** Ranges from which its addresses are chosen. */
  readonly ranges?: AllocationRequest['ranges'];
  /** Its host asks for it, and must be enrolled in the network. */
  readonly isOwn?: true;
  /** Its container starts again on addresses that its host has, so no limit is affected. */
  readonly isResumed?: boolean;
  /** Its container has started without a manager, so a drain does not refuse it. */
  readonly isRunning?: boolean | undefined;
}

/** The idempotency key of an attach and the revision of its record. The attach is committed only if the record has not changed. */
export interface Once {
  readonly key: RequestKey;
  /** 0 if the key has no record. */
  readonly refusedAt: number;
}

type Cause = EndpointRecord['created'];

export function planned(spec: EndpointSpec, host: HostEntry, id: string, index: number): Planned {
  return { id, name: spec.name ?? `ep-${id.slice(0, 8)}`, spec, host, index };
}

/** Two ids may begin alike. If that is why the name is taken, gives the endpoints without a name long ones. Otherwise undefined. */
export function withLongNames(plans: readonly Planned[], taken: unknown): Planned[] | undefined {
  const isShort = ({ id, name, spec }: Planned): boolean =>
    spec.name === undefined && name !== longNameOf(id);
  if (!plans.some((plan) => plan.name === taken && isShort(plan))) return undefined;
  return plans.map((plan) => (isShort(plan) ? { ...plan, name: longNameOf(plan.id) } : plan));
}

/** With its allowed addresses in the stored form. */
export function withAllowed(network: NetworkEntry, plan: Planned): Planned {
  if (plan.spec.allowedAddresses === undefined) return plan;
  const { allowedAddresses: given, ...spec } = plan.spec;
  const allowedAddresses = allowedIn(network, given, `endpoints.${plan.index}.allowedAddresses`);
  return { ...plan, spec: allowedAddresses.length === 0 ? spec : { ...spec, allowedAddresses } };
}

/** Throws an error if the view shows that the endpoints can't be attached. */
export function demandPossible(
  view: FreshView,
  network: NetworkEntry,
  plans: readonly Planned[],
): void {
  const isNew = ({ isResumed }: Planned): boolean => isResumed !== true;
  demandRoom(view, network, plans.filter(isNew));
  for (const plan of plans) {
    if (plan.isOwn) demandEnrolled(network, plan.host);
    const host = view.state.host(plan.host.id);
    if (host?.state !== 'up') throw hostNotUp(plan);
    if (isTooOld(host) && plan.isRunning !== true) throw hostTooOld(host.id);
    if (host.isDraining === true && plan.isRunning !== true) throw hostDraining(plan);
    const [need] = unmetNeeds(network, host);
    if (need) throw featureMissing(network, need, [host], `endpoints.${plan.index}.host`);
    const endpoint = { host: host.id, allowedAddresses: plan.spec.allowedAddresses };
    demandRouting(view, network, endpoint, `endpoints.${plan.index}.host`);
    refuseOverlapInSandbox(view, network, plan);
  }
}

/** Throws an error if the endpoints would exceed a limit. */
function demandRoom({ state }: FreshView, network: NetworkEntry, plans: readonly Planned[]): void {
  const endpoints = state.endpointsOf(network.id).size + plans.length;
  const message = `Network ${network.name} would have ${endpoints} endpoints`;
  demandWithin('endpointsOfNetwork', endpoints, { field: 'network', message });
  const onHosts = new Map<string, Counts>();
  for (const { host, spec, engine, index } of plans) {
    const counts = onHosts.getOrInsertComputed(host.id, () => countOn(state, network.id, host.id));
    counts.endpoints += 1;
    if (spec.sandbox !== undefined || engine !== undefined) counts.interfaces += 1;
    const field = `endpoints.${index}.host`;
    demandWithin('endpointsOfHost', counts.endpoints, {
      field,
      message: `Host ${host.name} would have ${counts.endpoints} endpoints`,
    });
    demandWithin('interfacesOfNetworkOnHost', counts.interfaces, {
      field,
      message: `Host ${host.name} would have ${counts.interfaces} interfaces on network ${network.name}`,
    });
    demandWithin('labelBytes', jsonBytes(spec.labels ?? {}), {
      field: `endpoints.${index}.labels`,
      message: 'The labels are too large',
    });
  }
}

interface Counts {
  endpoints: number;
  interfaces: number;
}

function countOn(state: FreshView['state'], networkId: string, hostId: string): Counts {
  let endpoints = 0;
  for (const id of state.networksOf(hostId)) endpoints += state.endpointsOn(id, hostId);
  return { endpoints, interfaces: state.interfacesOn(networkId, hostId) };
}

/** Networks with overlapping subnets can't be in the same sandbox, because their addresses would be ambiguous there. */
function refuseOverlapInSandbox(view: FreshView, network: NetworkEntry, plan: Planned): void {
  const netns = plan.spec.sandbox?.netns;
  if (netns === undefined) return;
  for (const other of possibleOverlaps(view, network, plan)) {
    const overlap = overlapOf(network, other);
    if (overlap === null) continue;
    for (const { host, sandbox, name } of view.state.endpointsOf(other.id).values()) {
      if (host !== plan.host.id || sandbox?.netns !== netns) continue;
      const [own, theirs] = overlap;
      const message = `${own} overlaps ${theirs} of network ${other.name}, to which ${netns} is already attached as ${name}`;
      const field = `endpoints.${plan.index}.sandbox.netns`;
      const facts = { cidr: own, overlaps: theirs, network: other.name, endpoint: name };
      throw new SkeinError('subnet_overlap', message, { field, facts });
    }
  }
}

/** Other networks on the host whose subnets may overlap. Only networks with `allowOverlap` can overlap others. */
function possibleOverlaps(
  view: FreshView,
  network: NetworkEntry,
  { host }: Planned,
): NetworkEntry[] {
  return [...view.state.networksOf(host.id)].flatMap((id) => {
    const other = view.state.network(id);
    if (other === undefined || id === network.id) return [];
    return network.allowOverlap === true || other.allowOverlap === true ? other : [];
  });
}

/**
 * Conditions against changes of networks before the commit. A new subnet may overlap another network of the sandbox, a new option may
 * need a feature that a host lacks, and a new label may exclude a host. The actor demands the condition for a protected network.
 */
function networkConditions(
  view: FreshView,
  network: NetworkEntry,
  plans: readonly Planned[],
): { key: string; revision: number }[] {
  const others = plans
    .filter(({ spec }) => spec.sandbox !== undefined)
    .flatMap((plan) => possibleOverlaps(view, network, plan));
  const isAtRisk =
    others.length > 0 ||
    isProtected(network) ||
    plans.some(({ host, isOwn }) => isOwn ?? lackedBy(host).length > 0);
  const networks = isAtRisk ? [...new Set([network, ...others])] : [];
  return networks.map(({ id, revision }) => ({ key: keys.network(id), revision }));
}

function overlapOf(one: NetworkEntry, other: NetworkEntry): [string, string] | null {
  for (const own of one.subnets) {
    const theirs = other.subnets.find((each) => overlaps(cidr(own.cidr), cidr(each.cidr)));
    if (theirs !== undefined) return [own.cidr, theirs.cidr];
  }
  return null;
}

/** The command to attach the endpoints. It is committed only if the records of hosts and networks are those in the view. */
export function attachCommand(
  view: FreshView,
  network: NetworkEntry,
  plans: readonly Planned[],
  { cause, once }: { readonly cause: Cause; readonly once?: Once | undefined },
): NetworkCommand {
  const hosts = new Map(plans.map(({ host }) => [host.id, host]));
  const conditions = [
    ...[...hosts].map(([id, { revision }]) => ({ key: keys.host(id), revision })),
    ...networkConditions(view, network, plans),
    // Invariant: of two requests with the same key, at most one attaches an endpoint.
    ...(once === undefined
      ? []
      : [{ key: keys.idempotency(once.key.key), revision: once.refusedAt }]),
  ];
  return {
    kind: 'attach',
    endpoints: plans.map((plan) => ({
      record: draftOf(plan, network.id, cause),
      ...allocationRequest(plan),
    })),
    ...(once === undefined ? {} : { once: once.key }),
    conditions,
    cause,
  };
}

function allocationRequest({ id, spec, host, ranges, device }: Planned): AllocationRequest {
  const request: AllocationRequest = { endpointId: id, host: host.id };
  // A device does not end with a boot of its host.
  if (device === undefined) request.bootId = host.bootId;
  if (spec.addresses !== undefined) request.addresses = spec.addresses;
  if (spec.families !== undefined) request.families = spec.families;
  if (ranges !== undefined) request.ranges = ranges;
  if (spec.mac !== undefined) request.mac = spec.mac;
  return request;
}

/** The endpoint's record without the fields that the network's actor adds. */
export function draftOf(plan: Planned, networkId: string, created: Cause): Draft {
  const { id, name, spec, host, engine, container, device } = plan;
  const { aliases = [], labels = {}, service, sandbox } = spec;
  const draft: Draft = { id, networkId, host: host.id, name, aliases, labels, created };
  if (service !== undefined) draft.service = service;
  if (spec.allowedAddresses !== undefined) draft.allowedAddresses = spec.allowedAddresses;
  if (sandbox !== undefined) draft.sandbox = sandbox;
  if (engine !== undefined) draft.engine = engine;
  if (container !== undefined) draft.container = container;
  if (device !== undefined) draft.device = device;
  return draft;
}

function hostNotUp({ host, index }: Planned): SkeinError {
  const message = `Host ${host.name} is not up`;
  const facts = { host: host.id, state: host.state, since: host.since };
  return new SkeinError('host_not_up', message, { field: `endpoints.${index}.host`, facts });
}

function hostDraining({ host, index }: Planned): SkeinError {
  const message = `Host ${host.name} is drained and accepts no new endpoints`;
  const facts = { host: host.id };
  return new SkeinError('host_draining', message, { field: `endpoints.${index}.host`, facts });
}
