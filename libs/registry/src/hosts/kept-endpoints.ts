// Kept endpoints: those of stopped containers, whose hosts may use the addresses again without asking (P12). To users such an address is
// free. When a request needs it, its host is asked to release it, since only the host knows whether the container has started again.

import {
  releaseKeptContract,
  SkeinError,
  type EndpointRecord,
  type NetworkCommand,
  type NetworkRecord,
} from '@skein/contracts';
import { address, cidr, contains, withoutPrefix } from '@skein/ip';
import type { Messenger, RequestContext } from '@skein/messaging';
import { hostnameLabel, isOneOff, oneOffLabel, placementOf } from '@skein/share';
import { projectLabel, runtimePortsLabel, stackLabel, userLabel } from '@skein/share';
import type { SendCommand } from '../network-commands';
import type { EndpointEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';
import { withHolderNamed } from './named-holder';

/** A host answers when the addresses are free, which takes two commits and a push. */
const releaseTimeoutMs = 4_000;
/** For how many revisions a command waits until released addresses are free. */
const maxWaits = 100;

const keptLabels = [
  projectLabel,
  stackLabel,
  oneOffLabel,
  hostnameLabel,
  userLabel,
  runtimePortsLabel,
];

/** Whether hosts may start containers of this network again without a manager. */
export function isResumable(network: NetworkRecord | undefined): boolean {
  return network !== undefined && network.onHostLoss !== 'fence' && !network.isFencePending;
}

/** What stays of an endpoint while it is kept: enough for `endpoint list --stopped`, and to find its services. */
export function keptRecord(endpoint: EndpointRecord): EndpointRecord {
  const { id, networkId, host, name, aliases, shared, addresses, mac, container } = endpoint;
  const service = isOneOff(endpoint) ? undefined : endpoint.service;
  const { created, use, allowedAddresses, isAllowedByLabel } = endpoint;
  // The container has the same label when it starts again, perhaps without a manager.
  const allowed = isAllowedByLabel && { allowedAddresses, isAllowedByLabel };
  const all = Object.entries(endpoint.labels);
  const labels = Object.fromEntries(all.filter(([key]) => keptLabels.includes(key)));
  const names = { name, aliases, service, shared };
  const identity = { id, networkId, host, ...names, placement: placementOf(endpoint) };
  return { ...identity, addresses, ...allowed, mac, container, labels, use, created };
}

interface Releasing {
  readonly view: FreshView;
  readonly messenger: Pick<Messenger, 'request'>;
}

interface Expired {
  freeAddress(networkId: string, refusal: SkeinError): Promise<boolean>;
}

/** Sends a command again after an expired device or a kept endpoint has made way for it. */
export function releasingKept(
  send: SendCommand,
  options: Releasing & { readonly expired: Expired },
): SendCommand {
  return async (networkId, command, context) => {
    const asked = new Set<string>();
    for (;;) {
      try {
        return await send(networkId, command, context);
      } catch (thrown) {
        const refusal = SkeinError.from(thrown);
        if (await options.expired.freeAddress(networkId, refusal)) continue;
        const isFull = refusal.code === 'pool_exhausted';
        if (isFull && (await freeSpares({ networkId, command, asked }, options))) continue;
        const inTheWay = obstacles(options.view, networkId, command, refusal);
        if (inTheWay.length === 0) throw withHolderNamed(options.view, refusal) ?? thrown;
        const untried = inTheWay.filter(({ id }) => !asked.has(id));
        if (!(await releaseOne(untried, asked, options, context)))
          throw stillKept(withHolderNamed(options.view, refusal) ?? refusal, inTheWay);
      }
    }
  };
}

interface Shortage {
  readonly networkId: string;
  readonly command: NetworkCommand;
  /** The endpoints that have been asked for or waited for already. */
  readonly asked: Set<string>;
}

/**
 * Frees a spare for each endpoint of the command, all at once, before the stocks are refilled. Also
 * waits for the addresses that are on their way back. Returns false if there is nothing to free.
 */
async function freeSpares(
  { networkId, command, asked }: Shortage,
  { view, messenger }: Releasing,
): Promise<boolean> {
  const { state } = view;
  if (!state.network(networkId)?.spares) return false;
  const isWorthAsking = (id: string, host = ''): boolean =>
    !asked.has(id) && state.host(host)?.state === 'up';
  const spares = keptInRange(view, networkId, command)
    .filter(({ id, host, keptAs }) => keptAs === 'spare' && isWorthAsking(id, host))
    .slice(0, command.kind === 'attach' ? command.endpoints.length : 1);
  const leaving = [...view.detachments.values()].filter(
    (detachment) =>
      detachment.networkId === networkId &&
      !detachment.kept &&
      isWorthAsking(detachment.endpointId, detachment.host),
  );
  const ids = [...spares.map(({ id }) => id), ...leaving.map(({ endpointId }) => endpointId)];
  for (const id of ids) asked.add(id);
  await Promise.all(spares.map((spare) => askToRelease(messenger, spare)));
  const isLeaving = (id: string): boolean => view.detachments.has(id) && !state.kept(id);
  for (let waits = 0; waits < maxWaits && ids.some(isLeaving); waits += 1)
    await view.reached(view.revision + 1, releaseTimeoutMs / maxWaits);
  return ids.length > 0;
}

/** The kept endpoints whose release would remove the reason for this refusal. */
function obstacles(
  view: FreshView,
  networkId: string,
  command: NetworkCommand,
  { code, facts }: SkeinError,
): EndpointEntry[] {
  const { state } = view;
  if (code === 'address_taken' || code === 'mac_taken') {
    const holder = state.kept(String(facts['holder']));
    return holder === undefined ? [] : [holder];
  }
  if (code === 'address_reserved') {
    const isAllowed = ({ allowedAddresses = [] }: EndpointEntry): boolean =>
      allowedAddresses.includes(String(facts['address']));
    const isInUse = [...state.endpointsOf(networkId).values()].some(isAllowed);
    return isInUse ? [] : [...state.keptOf(networkId).values()].filter(isAllowed);
  }
  return code === 'pool_exhausted' ? keptInRange(view, networkId, command) : [];
}

/** Returns the kept endpoints whose addresses the command could get, the least valuable first. */
function keptInRange(
  { state }: FreshView,
  networkId: string,
  command: NetworkCommand,
): EndpointEntry[] {
  const wishes = command.kind === 'attach' ? command.endpoints : [];
  const ranges = wishes.flatMap((wish) => wish.ranges ?? []).map((text) => cidr(text));
  const isInRange = (text: string): boolean =>
    ranges.length === 0 || ranges.some((range) => contains(range, address(withoutPrefix(text))));
  return [...state.keptOf(networkId).values()]
    .filter(({ addresses }) => addresses.some(isInRange))
    .sort((one, other) => valueOf(one) - valueOf(other) || one.revision - other.revision);
}

const valueOf = ({ keptAs }: EndpointEntry): number => ['spare', 'job', undefined].indexOf(keptAs);

/**
 * Returns whether a host has released one of the candidates. Invariant (P1): a host that does not answer keeps its addresses, since it
 * may use them.
 */
async function releaseOne(
  candidates: readonly EndpointEntry[],
  asked: Set<string>,
  { view, messenger }: Releasing,
  context: RequestContext | undefined,
): Promise<boolean> {
  for (const { id: endpointId, host } of candidates) {
    const timeoutMs = Math.min(releaseTimeoutMs, context?.deadline.remainingMs() ?? Infinity);
    if (timeoutMs < 1 || view.state.host(host)?.state !== 'up') continue;
    asked.add(endpointId);
    if (await askToRelease(messenger, { id: endpointId, host }, timeoutMs)) return true;
  }
  return false;
}

/** Returns whether the host has released the kept endpoint. Never rejects. */
export async function askToRelease(
  messenger: Releasing['messenger'],
  { id: endpointId, host }: Pick<EndpointEntry, 'id' | 'host'>,
  timeoutMs = releaseTimeoutMs,
): Promise<boolean> {
  const reply = await messenger
    .request(releaseKeptContract, { endpointId }, { instance: host, timeoutMs })
    .catch(() => undefined);
  return reply?.isReleased === true;
}

function stillKept({ code, message, field, facts }: SkeinError, kept: readonly EndpointEntry[]) {
  const hosts = [...new Set(kept.map(({ host }) => host))].sort().join(', ');
  const holder = kept.every(({ keptAs }) => keptAs === 'spare')
    ? 'A stock of spares'
    : 'A stopped container';
  const reason = `${holder} keeps an address, and its host has not released it (${hosts}): start the agent there, or if the host is lost for good, run 'skein host remove HOST'`;
  return new SkeinError(code, `${message}. ${reason}`, { facts, ...(field && { field }) });
}
