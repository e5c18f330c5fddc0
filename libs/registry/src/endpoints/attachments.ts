// Attaches endpoints: resolves names, checks hosts, sends the command to the network's actor, and returns when every live host of the
// network has programmed the endpoint (P6). A repeated request returns the endpoints of the first one, even if it could not succeed again,
// for example because its own endpoint has the name or the network was deleted.

import {
  errorCodes,
  idempotencyRecordSchema,
  isRefusedRecord,
  keys,
  leavesOpen,
  refusedRecord,
  SkeinError,
  storedEndpointSchema,
  type createEndpointsContract,
  type ParsedRequestOf,
  type RequestKey,
} from '@skein/contracts';
import { causeOf, within, type RequestContext } from '@skein/messaging';
import { unchanged } from '@skein/basics';
import { withAddresses } from '@skein/share';
import { outdated, withAttempts } from '../attempts';
import type { Programmed } from '../feeds/feeds';
import type { Needs } from '../needs';
import { unknownIfLate, unknownOutcome, type CommandContext } from '../network-commands';
import type { EndpointEntry, NetworkEntry } from '../state/entries';
import type { Handshakes } from '../tunnel/tunnel-status';
import {
  attachCommand,
  demandPossible,
  draftOf,
  planned,
  withAllowed,
  withLongNames,
  type Once,
  type Planned,
} from './attachment-plan';

export interface AttachmentsOptions extends Needs<'store' | 'view' | 'send' | 'time' | 'ids'> {
  readonly handshakes: Handshakes;
  readonly restore: { demandMerged(context: RequestContext): Promise<void> };
}

export interface Attached extends Programmed {
  readonly endpoints: EndpointEntry[];
  readonly revision: number;
  /** True if an earlier request with the same key attached the endpoints. */
  readonly isReplayed?: true;
}

/** Result of earlier attaches with an idempotency key. */
type Earlier =
  | { readonly endpoint: EndpointEntry }
  /** Nothing was attached. `refusedAt` is the revision of the key's record that says so, or 0 without a record. */
  | {
      readonly refusedAt: number;
      /** The error, if the refused request was the same and the record has it. */
      readonly refusal?: SkeinError;
    };

type CreateRequest = ParsedRequestOf<typeof createEndpointsContract>;

/** How many times an attach is tried if a host or network that it depends on has changed. */
const maxAttempts = 4;
/** Part of the deadline that is reserved for the answer. */
export const answerMs = 200;

export class Attachments {
  /** Revision of the last refusal that was committed here. Requests of clients that received the refusal must start after it. */
  #latestRefusal = 0;

  constructor(private readonly options: AttachmentsOptions) {}

  async create(request: CreateRequest, context: RequestContext): Promise<Attached> {
    const { once } = request;
    const { endpoints, isReplayed } =
      once === undefined
        ? { endpoints: await this.#attachByIds(request, context), isReplayed: false }
        : await this.#attachUnderKey(request, once, context);
    const [first] = endpoints;
    if (first === undefined) throw new Error('An attach returned no endpoint');
    const waitMs = waitOf(request, context);
    const programmed = await within(context, 'push', () =>
      this.waitForHosts(first.networkId, endpoints, waitMs),
    );
    const revision = latestRevision(endpoints);
    return { ...programmed, endpoints, revision, ...(isReplayed && { isReplayed }) };
  }

  /** Attaches all endpoints at one revision, or none. Repeating it with the same ids returns the same endpoints. */
  async attach(
    found: NetworkEntry,
    plans: readonly Planned[],
    context: CommandContext,
    once?: Once,
  ): Promise<EndpointEntry[]> {
    const { view, send, time, restore } = this.options;
    if (view.isRestored) await restore.demandMerged(context);
    const cause = causeOf(context, time);
    return withAttempts(maxAttempts, async () => {
      const network = view.state.network(found.id) ?? found;
      const current = plans.map((plan) => ({
        ...plan,
        host: view.state.host(plan.host.id) ?? plan.host,
      }));
      try {
        demandPossible(view, network, current);
        const command = attachCommand(view, network, current, { cause, once });
        const { allocations = [], revision } = await within(context, 'commit', () =>
          send(network.id, command, context),
        );
        return current.map((plan, at) => {
          const { addresses = [], mac = '' } = allocations[at] ?? {};
          const made = () => ({ revision, addresses, mac, ...draftOf(plan, network.id, cause) });
          return view.state.endpoint(plan.id) ?? made();
        });
      } catch (thrown) {
        const { code, facts } = SkeinError.from(thrown);
        const renamed = code === 'endpoint_name_taken' && withLongNames(plans, facts['name']);
        if (renamed) return this.attach(found, renamed, context, once);
        const isRepeated = once !== undefined && facts['key'] === keys.idempotency(once.key.key);
        if (code !== 'precondition_failed' || isRepeated) throw thrown;
        await view.refresh(keys.hosts, context.deadline);
        await view.refresh(keys.networks, context.deadline);
        return outdated('Too many concurrent changes of hosts or networks: try again');
      }
    });
  }

  /**
   * Waits until the hosts of the network have programmed the endpoints. Takes the endpoints as they were committed, since this replica's
   * view may not contain them yet.
   */
  async waitForHosts(
    networkId: string,
    endpoints: readonly EndpointEntry[],
    waitMs: number,
  ): Promise<Programmed> {
    const { view, handshakes } = this.options;
    const revision = latestRevision(endpoints);
    const from = endpoints.map(({ host }) => host);
    const hosts = () => [...view.state.hostsOf(networkId).ids(withAddresses), ...from];
    const settled = await handshakes.programmed(networkId, hosts, { from, revision, waitMs });
    const ids = new Set(endpoints.map(({ id }) => id));
    const faults = settled.faults.filter(({ endpointId }) => ids.has(endpointId));
    // There is no wait for a host that went down, but it counts as behind: it has not plugged in its own endpoints, and they may be
    // released when it returns.
    const isGone = ({ id }: EndpointEntry): boolean =>
      view.revision >= revision && view.state.endpoint(id) === undefined;
    const lost = endpoints
      .filter((each) => view.state.host(each.host)?.state !== 'up' || isGone(each))
      .map(({ host }) => host);
    const behind = [...new Set([...settled.behind, ...lost])].sort();
    return { ...settled, behind, faults };
  }

  async #attachAll(
    request: CreateRequest,
    context: CommandContext,
    once?: Once,
  ): Promise<EndpointEntry[]> {
    const { view, ids } = this.options;
    const { endpoints, endpointIds = [] } = request;
    const network = await view.findNetwork(request.network, context.deadline);
    const plans: Planned[] = [];
    for (const [index, spec] of endpoints.entries()) {
      const host = await view.findHost(spec.host, context.deadline);
      plans.push(withAllowed(network, planned(spec, host, endpointIds[index] ?? ids.id(), index)));
    }
    const known = endpointIds.flatMap((id) => view.state.endpoint(id) ?? []);
    if (known.length === plans.length) return known;
    return this.attach(network, plans, context, once);
  }

  /** Attaches endpoints with given ids. If this fails, returns those that an earlier request with the same ids has attached. */
  async #attachByIds(request: CreateRequest, context: RequestContext): Promise<EndpointEntry[]> {
    const { network, endpointIds = [] } = request;
    const repeats = new Repeats(context);
    try {
      return await this.#attachAll(request, repeats.context);
    } catch (thrown) {
      const earlier = await this.#attachedEarlier(request).catch(unknownIfLate);
      if (earlier.length === request.endpoints.length) return earlier;
      if (earlier.length === 0) {
        if (!repeats.mayFollow(thrown)) throw thrown;
        if (await this.ruleOut(network, endpointIds, context)) throw thrown;
      }
    }
    // Another attempt was committed, perhaps during or after the first reading.
    const attached = await this.#attachedEarlier(request).catch(unknownOutcome);
    if (attached.length === request.endpoints.length) return attached;
    const message = 'An earlier attempt attached the endpoints, and some have been detached since';
    throw new SkeinError('endpoint_gone', message);
  }

  /**
   * The same for a request that a client repeats with an idempotency key. It has other endpoint ids, and may arrive before the first one.
   */
  async #attachUnderKey(
    request: CreateRequest,
    key: RequestKey,
    context: RequestContext,
  ): Promise<{ endpoints: EndpointEntry[]; isReplayed: boolean }> {
    const startedAt = Math.max(this.options.view.revision, this.#latestRefusal);
    let refusedAt = 0;
    for (;;) {
      try {
        const endpoints = await this.#attachAll(request, context, { key, refusedAt });
        return { endpoints, isReplayed: false };
      } catch (thrown) {
        const earlier = await this.#resultUnderKey(key).catch(unknownIfLate);
        if ('endpoint' in earlier) return { endpoints: [earlier.endpoint], isReplayed: true };
        if (earlier.refusedAt > startedAt) {
          // An overlapping attempt was refused, which has ruled out this one too. Both get the same answer.
          if (earlier.refusal !== undefined) throw earlier.refusal;
          const message = 'The request was repeated, and the repetition was refused';
          throw new SkeinError('request_superseded', message, { field: 'Idempotency-Key' });
        }
        const isOutdated = earlier.refusedAt !== refusedAt;
        refusedAt = earlier.refusedAt;
        if (isOutdated) continue;
        if (!isRefusal(thrown)) throw thrown;
        if (await this.#refuse(key, refusedAt, thrown).catch(unknownIfLate)) throw thrown;
      }
    }
  }

  /**
   * Makes later attaches of these ids fail. Invariant (P7): after a refusal, no endpoint of the request is created. Returns false if another
   * attempt has attached one. Invariant (P3): that endpoint stays, since the client may have got the answer of that attempt.
   */
  async ruleOut(
    network: string,
    endpointIds: readonly string[],
    context: RequestContext,
  ): Promise<boolean> {
    const { view, send, time } = this.options;
    const networkId = view.network(network)?.id;
    if (networkId === undefined || endpointIds.length === 0) return true;
    const cause = causeOf(context, time);
    const ids = { endpointIds: [...endpointIds], isSilent: false, isFinal: true, ifAbsent: true };
    try {
      await send(networkId, { kind: 'detach', ...ids, cause }, context);
      return true;
    } catch (thrown) {
      const { code, field } = SkeinError.from(thrown);
      if (code === 'network_not_found') return true;
      if (code === 'precondition_failed' && field === 'ifAbsent') return false;
      return unknownOutcome(thrown);
    }
  }

  /** Endpoints that an earlier request with the same ids has attached, and that still exist. */
  async #attachedEarlier(request: CreateRequest): Promise<EndpointEntry[]> {
    const { store, view } = this.options;
    const { endpointIds = [] } = request;
    const networkId = view.network(request.network)?.id;
    if (networkId === undefined) return [];
    const found = await Promise.all(
      endpointIds.map((id) => store.get(keys.endpoint(networkId, id))),
    );
    return found
      .filter((kv) => kv !== undefined)
      .map((kv) => ({
        ...storedEndpointSchema.parse(JSON.parse(kv.value)),
        revision: kv.modRevision,
      }));
  }

  /**
   * The result of earlier requests with the key. Throws `idempotency_key_reused` if the key belongs to another request, and `endpoint_gone`
   * if the endpoint was detached, since its addresses may now belong to another one.
   */
  async #resultUnderKey({ key, request }: RequestKey): Promise<Earlier> {
    const { store } = this.options;
    const kv = await store.get(keys.idempotency(key));
    if (kv === undefined) return { refusedAt: 0 };
    const record = idempotencyRecordSchema.parse(JSON.parse(kv.value));
    if (isRefusedRecord(record)) {
      const refusal = 'refusal' in record ? record.refusal : undefined;
      const same = refusal?.request === request && { refusal: SkeinError.fromBody(refusal.error) };
      return { refusedAt: kv.modRevision, ...same };
    }
    if (record.state === 'attached' && record.request === request) {
      const { id, networkId, name } = record.endpoint;
      if ((await store.get(keys.endpoint(networkId, id))) === undefined) {
        const message = `Endpoint ${name} was attached with this key and has been detached`;
        throw new SkeinError('endpoint_gone', message, { facts: { id } });
      }
      return { endpoint: { ...record.endpoint, revision: kv.modRevision } };
    }
    const message = 'This Idempotency-Key was used for another request';
    throw new SkeinError('idempotency_key_reused', message, { field: 'Idempotency-Key' });
  }

  /**
   * Must be called before a refusal is returned. Invariant (P7): if an earlier attach with the key is still in progress, it is refused too,
   * since it requires that the key's record has not changed. Returns false if the record has changed after `refusedAt`.
   */
  async #refuse(
    { key, request, lease }: RequestKey,
    refusedAt: number,
    reason: unknown,
  ): Promise<boolean> {
    const record = keys.idempotency(key);
    const refusal = { request, error: SkeinError.from(reason).toBody() };
    const value = JSON.stringify({ ...refusedRecord, refusal });
    const marking = this.options.store.txn({
      compare: [unchanged(record, refusedAt)],
      success: [{ type: 'put', key: record, value, lease }],
      failure: [],
    });
    const { succeeded, revision } = await marking.catch((thrown: unknown) => {
      // A full store refuses all attaches, so the original reason can be returned.
      if (SkeinError.from(thrown).code !== 'no_space') throw thrown;
      return { succeeded: true, revision: 0 };
    });
    if (succeeded) this.#latestRefusal = Math.max(this.#latestRefusal, revision);
    return succeeded;
  }
}

function latestRevision(endpoints: readonly EndpointEntry[]): number {
  return endpoints.reduce((most, { revision }) => Math.max(most, revision), 0);
}

/** Records whether a request, or a command that it causes, was sent more than once. */
export class Repeats {
  readonly context: CommandContext;
  #isRepeated: boolean;

  constructor(context: RequestContext) {
    this.#isRepeated = context.isRepeated === true;
    this.context = { ...context, onRepeat: () => (this.#isRepeated = true) };
  }

  /** Whether an earlier attempt may still take effect, although this error says that the request was not executed. */
  mayFollow(thrown: unknown): boolean {
    const error = SkeinError.from(thrown);
    // After `not_leader` the request goes to another replica.
    return this.#isRepeated && error.code !== 'not_leader' && !leavesOpen(error);
  }
}

/** How long a request waits for hosts. */
export function waitOf({ waitMs }: { waitMs: number }, { deadline }: RequestContext): number {
  return Math.max(0, Math.min(waitMs, deadline.remainingMs() - answerMs));
}

/** Whether the error is final, so that the client is not expected to repeat the request. */
export function isRefusal(thrown: unknown): boolean {
  const { code } = SkeinError.from(thrown);
  return errorCodes[code].status < 500 && !errorCodes[code].retryable;
}
