// Endpoints of a host's container engine. The host chooses their ids, describes them when the engine knows more, and detaches them even if
// it is unsure whether they exist.

import {
  keys,
  SkeinError,
  type attachOwnContract,
  type describeOwnContract,
  type detachOwnContract,
  type EndpointRecord,
  type NetworkCommand,
  type ParsedRequestOf,
} from '@skein/contracts';
import { contains, parseAddress, parseCidr } from '@skein/ip';
import { causeOf, within, type RequestContext } from '@skein/messaging';
import { canonicalJson } from '@skein/share';
import { atMost } from '@skein/basics';
import { outdated, outdatedCodes, withAttempts } from '../attempts';
import type { Programmed } from '../feeds/feeds';
import type { Needs } from '../needs';
import { unknownOutcome } from '../network-commands';
import type { Placements } from '../placement/placements';
import type { EndpointEntry } from '../state/entries';
import { releaseWithinMs, type AddressRelease } from './address-release';
import { planned, type Planned } from './attachment-plan';
import { isRefusal, Repeats, waitOf, type Attachments } from './attachments';
import { describedRecord, isNamed, type TakenName } from './described-record';

export interface OwnEndpointsOptions extends Needs<'view' | 'send' | 'time'> {
  readonly attachments: Attachments;
  readonly release: AddressRelease;
  readonly placements: Placements;
}

type Attach = ParsedRequestOf<typeof attachOwnContract>;
type Describe = ParsedRequestOf<typeof describeOwnContract>;
type Detach = ParsedRequestOf<typeof detachOwnContract>;

export interface OwnAttached extends Programmed {
  readonly endpoint: EndpointEntry;
}

export interface Described {
  readonly endpoint: EndpointEntry;
  readonly taken: TakenName[];
}

const maxAttempts = 3;

export class OwnEndpoints {
  constructor(private readonly options: OwnEndpointsOptions) {}

  async attach(request: Attach, context: RequestContext): Promise<OwnAttached> {
    const { view, attachments } = this.options;
    const { host: hostId, endpointId, engine, container, ranges, ...rest } = request;
    const { network: reference, waitMs: _, preferredAddresses: __, ...spec } = rest;
    const { deadline } = context;
    const network = await view.findNetwork(reference, deadline);
    const host = view.state.host(hostId) ?? (await view.findHost(hostId, deadline));
    const known = this.#known(network.id, request);
    const waitMs = waitOf(request, context);
    const settled = async (endpoint: EndpointEntry): Promise<OwnAttached> => {
      const programmed = await within(context, 'push', () =>
        attachments.waitForHosts(network.id, [endpoint], waitMs),
      );
      return { ...programmed, endpoint };
    };
    if (known !== undefined) return settled(known);
    const basic = planned({ host: hostId, ...spec }, host, endpointId, 0);
    const plan: Planned = { ...basic, engine, container, ranges, isOwn: true };
    const repeats = new Repeats(context);
    try {
      const attach = (wanted: Planned) => attachments.attach(network, [wanted], repeats.context);
      const addresses = preferredOf(request, view.state.keptOf(network.id).values());
      const [made] = await (addresses === undefined
        ? attach(plan)
        : attach({ ...plan, spec: { ...plan.spec, addresses } }).catch((thrown: unknown) => {
            if (!isRefusal(thrown)) throw thrown;
            return attach(plan);
          }));
      if (made === undefined) throw new Error('An attach returned no endpoint');
      return await settled(made);
    } catch (thrown) {
      // It may have been committed although the answer was lost.
      await view.refresh(keys.endpoint(network.id, endpointId), deadline);
      const found = this.#known(network.id, request);
      if (found !== undefined) return settled(found);
      if (!repeats.mayFollow(thrown)) throw forAgent(thrown);
      // Ruling out the id would also refuse the agent's next attempt.
      if (!isRefusal(thrown)) return unknownOutcome(thrown);
      if (await attachments.ruleOut(network.id, [endpointId], context)) throw thrown;
      return unknownOutcome(thrown);
    }
  }

  async describe(request: Describe, context: RequestContext): Promise<Described> {
    const described = await this.#describe(request, context);
    const { endpoint } = described;
    const { waitMs = 0 } = request;
    const { attachments } = this.options;
    if (waitMs > 0)
      await attachments.waitForHosts(endpoint.networkId, [endpoint], waitOf({ waitMs }, context));
    return described;
  }

  async #describe(request: Describe, context: RequestContext): Promise<Described> {
    const { view, placements, send, time } = this.options;
    const { deadline } = context;
    const { id: networkId, discovery } = await view.findNetwork(request.network, deadline);
    const description = discovery === true ? request : { ...request, listings: null };
    const holderOf = (name: string): string | undefined => view.endpointNamed(networkId, name)?.id;
    return withAttempts(maxAttempts, async () => {
      const known = await view.findEndpoint(networkId, request.endpointId, deadline);
      this.#demandOwn(known, request);
      const { revision: before, ...record } = known;
      const { next, taken } = describedRecord(record, description, holderOf);
      if (canonicalJson(next) === canonicalJson(record)) return { endpoint: known, taken };
      const cause = causeOf(context, time);
      try {
        const change = { stored: record, next, isNamed: isNamed(description, next) };
        return await placements.commit(change, context, async (placed) => {
          const command = { kind: 'update', record: placed, ifRevision: before, cause } as const;
          const { revision } = await send(networkId, command, context);
          await view.demandReached(revision, deadline);
          return { endpoint: { ...placed, revision }, taken };
        });
      } catch (thrown) {
        // The record has changed, or another endpoint has taken one of the names.
        if (!outdatedCodes.has(SkeinError.from(thrown).code)) throw forAgent(thrown);
      }
      await view.refresh(keys.endpoint(networkId, known.id), deadline);
      await view.refresh(keys.endpointNames(networkId), deadline);
      return outdated('Too many concurrent changes of the endpoint: try again');
    });
  }

  async detach(
    request: Detach,
    context: RequestContext,
    conditions: NetworkCommand['conditions'] = [],
  ) {
    const { view, send, release, time } = this.options;
    const { endpointId, waitMs, network: reference } = request;
    const networkId = view.network(reference)?.id ?? reference;
    if (this.#known(networkId, request) === undefined && !view.state.kept(endpointId))
      await view.refresh(keys.endpoint(networkId, endpointId), context.deadline);
    const known = this.#known(networkId, request) ?? view.state.kept(endpointId);
    if (known !== undefined) this.#demandOwn(known, request, networkId);
    const cause = causeOf(context, time);
    const wanted = { endpointIds: [endpointId], isSilent: false, isFinal: true };
    try {
      const command = { kind: 'detach', ...wanted, conditions, cause } as const;
      const { detached = [], revision } = await send(networkId, command, context);
      await view.reached(revision, waitOf(request, context));
      const detachment = view.detachments.get(endpointId);
      const releasing =
        detachment &&
        release.releaseWhenUnplugged(detachment, revision, { timeoutMs: releaseWithinMs, context });
      if (waitMs > 0) await atMost(time, waitOf(request, context), releasing ?? Promise.resolve());
      return { wasAttached: detached.length > 0, revision };
    } catch (thrown) {
      if (SkeinError.from(thrown).code !== 'network_not_found') throw forAgent(thrown);
      return { wasAttached: false, revision: view.revision };
    }
  }

  /** The endpoint with this id, if it exists. Throws if it belongs to another host. */
  #known(networkId: string, request: Attach | Detach): EndpointEntry | undefined {
    const known = this.options.view.state.endpoint(request.endpointId);
    if (known !== undefined) this.#demandOwn(known, request, networkId);
    return known;
  }

  #demandOwn(
    { id, host, networkId }: EndpointRecord,
    asked: { readonly host: string },
    wanted = networkId,
  ): void {
    if (host === asked.host && networkId === wanted) return;
    const message = `Endpoint ${id} does not belong to host ${asked.host} on this network`;
    throw new SkeinError('host_mismatch', message, { field: 'endpointId', facts: { id } });
  }
}

/** The preferred addresses, if they can be requested. A preference never takes an address from a stopped container. */
function preferredOf(
  { addresses, preferredAddresses, ranges = [] }: Attach,
  kept: Iterable<EndpointRecord>,
): string[] | undefined {
  if (preferredAddresses === undefined) return undefined;
  const taken = [...kept].flatMap((endpoint) => endpoint.addresses);
  const fits = (text: string): boolean => {
    const read = parseAddress(text);
    if (!read.ok || taken.some((each) => each.startsWith(`${text}/`))) return false;
    return ranges.every((given) => {
      const range = parseCidr(given);
      if (!range.ok) return false;
      return range.value.family !== read.value.family || contains(range.value, read.value);
    });
  };
  return addresses === undefined && preferredAddresses.every(fits) ? preferredAddresses : undefined;
}

/** Agents repeat a request that no replica answered. They do not know that only one replica is active. */
export function forAgent(thrown: unknown): unknown {
  const { code, message } = SkeinError.from(thrown);
  return code === 'not_leader' ? new SkeinError('unavailable', message, { cause: thrown }) : thrown;
}
