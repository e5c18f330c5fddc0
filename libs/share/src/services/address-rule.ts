// Decides whether a service has addresses. The network's actor decides by this rule, and the
// registry uses it to find the services that differ.

import type { EndpointFact, ServiceFact } from '../facts';
import type { HostOptions } from '../host-options';
import { expectsReplicas } from './claims';
import { isOneOff, oneOffLabel } from './compose-labels';
import { isEnding } from './member-names';
import { ownershipOf, withoutOtherOwners, type Ownership } from './name-owners';
import { isOptionLabel, optionsOfLabels } from './service-labels';
import { isSecondCopy, type PlacedRecord } from './stored-placement';

/** The fields of an endpoint that the rule reads. */
export interface NameBearer extends Pick<EndpointFact, 'host' | 'unready' | 'labels'> {
  readonly isSecondCopy?: boolean | undefined;
  readonly ownership?: Ownership | undefined;
  readonly expectsReplicas?: boolean | undefined;
}

export interface NameFacts {
  readonly name: string;
  readonly record: Pick<ServiceFact, 'options' | 'keepsAddress'> | undefined;
  /** Returns the members of the service and the endpoint that holds its name, each once. */
  readonly bearers: () => readonly NameBearer[];
  readonly isHostDown: (hostId: string) => boolean;
}

export function needsAddresses(mode: HostOptions['services'], facts: NameFacts): boolean {
  if (mode !== 'auto') return mode === 'vip';
  const { name, record, isHostDown } = facts;
  if (record?.options?.hasAddress !== undefined) return record.options.hasAddress;
  const serving = facts.bearers().filter((bearer) => !bearer.isSecondCopy);
  const bearers = withoutOtherOwners(name, serving, ({ ownership }) => ownership);
  const wishes = bearers.map(({ labels }) => addressWishOf(labels, name));
  if (wishes.includes(false)) return false;
  if (wishes.includes(true) || record?.keepsAddress === true) return true;
  // A container that is recreated or moved can leave its former endpoint behind for a while.
  const isPresent = (bearer: NameBearer): boolean =>
    !isEnding(bearer) && !isOneOff(bearer) && !isHostDown(bearer.host);
  const present = bearers.filter(isPresent);
  return present.length > 1 || present.some((bearer) => bearer.expectsReplicas);
}

export function bearerOf(
  endpoint: PlacedRecord & Pick<EndpointFact, 'host' | 'unready'>,
): NameBearer {
  const { host, unready, labels } = endpoint;
  const placed = { isSecondCopy: isSecondCopy(endpoint), ownership: ownershipOf(endpoint) };
  const replicated = expectsReplicas(endpoint) && { expectsReplicas: true };
  return { host, unready, labels: serviceLabelsOf(labels), ...placed, ...replicated };
}

/** Whether the labels ask for an address or refuse one. Options of an alias need an address. */
export function addressWishOf(labels: NameBearer['labels'], name: string): boolean | undefined {
  const ofAlias = optionsOfLabels(labels, name);
  return ofAlias === undefined ? optionsOfLabels(labels)?.hasAddress : (ofAlias.hasAddress ?? true);
}

/** Whether no label asks for an address of the name, or refuses one. */
export function hasNoAddressWish(
  bearers: readonly Pick<NameBearer, 'labels'>[],
  name: string,
): boolean {
  return bearers.every(({ labels }) => addressWishOf(labels, name) === undefined);
}

/** Returns only the labels that this rule and the options of services read. */
export function serviceLabelsOf(labels: NameBearer['labels'] = {}): NameBearer['labels'] {
  const read = Object.entries(labels).filter(([key]) => key === oneOffLabel || isOptionLabel(key));
  return read.length === 0 ? undefined : Object.fromEntries(read);
}
