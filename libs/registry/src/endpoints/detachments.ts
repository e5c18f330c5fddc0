// Detaches endpoints by request. The endpoint and its names are deleted immediately. Its addresses are released when its host has unplugged
// it (P1).

import {
  demandRevision,
  endpointNameSchema,
  idSchema,
  keys,
  SkeinError,
  undefinedIf,
  type deleteEndpointContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import { causeOf, within, type RequestContext } from '@skein/messaging';
import { atMost } from '@skein/basics';
import { withAddresses } from '@skein/share';
import type { CommandFence } from '../command-fence';
import type { Programmed } from '../feeds/feeds';
import type { Needs } from '../needs';
import type { EndpointEntry, HostEntry, NetworkEntry } from '../state/entries';
import { releaseWithinMs, type AddressRelease } from './address-release';
import { answerMs, waitOf } from './attachments';

export interface DetachmentsOptions extends Needs<'view' | 'feeds' | 'time'> {
  readonly commands: CommandFence;
  readonly release: AddressRelease;
  /** Time until a host that is down has certainly silenced its endpoints on fenced networks. Null if the host is not down. */
  readonly silentInMs: (host: HostEntry) => number | null;
}

export interface Detached extends Omit<Programmed, 'faults'> {
  readonly revision: number;
}

type DeleteRequest = ParsedRequestOf<typeof deleteEndpointContract>;

export class Detachments {
  constructor(private readonly options: DetachmentsOptions) {}

  async delete(request: DeleteRequest, context: RequestContext): Promise<Detached> {
    const { view, feeds, time, commands, release } = this.options;
    const network = await view.findNetwork(request.network, context.deadline);
    const hosts = view.state.hostsOf(network.id).ids(withAddresses);
    const known = view.endpoint(network.id, request.endpoint);
    if (known !== undefined) this.#demandSilent(network, known);
    // Invariant (P7): after `endpoint_not_found`, an attach with an unknown outcome must not create the endpoint.
    // A full store refuses the attach too, but must still take detaches.
    else await commands.expireUnanswered(context).catch(undefinedIf('no_space'));
    const expected = await this.#expected(network, request, context).catch(SkeinError.from);
    const isRefused = expected instanceof SkeinError;
    if (isRefused && request.command === undefined) throw expected;
    const cause = {
      ...causeOf(context, time),
      ...(request.command === undefined ? {} : { command: request.command }),
    };
    const found =
      known === undefined ? possibleReferences(request.endpoint) : { endpointIds: [known.id] };
    // A repeated request may be refused because of its own change. Then a command without endpoints asks whether it was already executed.
    const wanted = isRefused
      ? { endpointIds: [], conditions: [] }
      : { ...found, conditions: expected };
    const { detached = [], revision } = await within(context, 'commit', () =>
      commands.send(network.id, { kind: 'detach', ...wanted, isSilent: false, cause }, context),
    );
    const [id] = detached;
    if (id === undefined && isRefused) throw expected;
    if (id === undefined) throw notFound(network, request.endpoint);
    const waitMs = waitOf(request, context);
    const startedAt = time.monotonicMs();
    await view.reached(revision, waitMs);
    const detachment = view.detachments.get(id);
    const own = detachment?.host ?? known?.host;
    const leftMs = Math.max(0, waitMs - (time.monotonicMs() - startedAt));
    const wait = { timeoutMs: releaseWithinMs, context };
    const released = detachment && release.releaseWhenUnplugged(detachment, revision, wait);
    const concerned = (): string[] => (own === undefined ? hosts : [...hosts, own]);
    // The release waits only for the endpoint's own host.
    const [{ faults: _, ...programmed }] = await Promise.all([
      within(context, 'push', () => feeds.programmed(network.id, concerned, revision, leftMs)),
      atMost(time, leftMs + answerMs / 2, released ?? Promise.resolve()),
    ]);
    return { revision, ...programmed };
  }

  /** Conditions of the commit if the request contains revisions. Throws if the endpoint has none of them. */
  async #expected(
    network: NetworkEntry,
    { endpoint, ifRevisions }: DeleteRequest,
    { deadline }: RequestContext,
  ): Promise<{ key: string; revision: number }[]> {
    if (ifRevisions === undefined) return [];
    const { id, revision } = await this.options.view.findEndpoint(network.id, endpoint, deadline);
    demandRevision(revision, ifRevisions);
    return [{ key: keys.endpoint(network.id, id), revision }];
  }

  /**
   * Refuses the request while a lost host may still send on a fenced network. `FenceReclaim` detaches the endpoint when the host has
   * certainly silenced it, and releases its addresses at the same time.
   */
  #demandSilent({ onHostLoss }: NetworkEntry, { host: hostId, name }: EndpointEntry): void {
    const host = this.options.view.state.host(hostId);
    const retryInMs = host === undefined ? null : this.options.silentInMs(host);
    if (onHostLoss !== 'fence' || retryInMs === null || retryInMs === 0) return;
    const message = `Host of endpoint '${name}' is down, but may still send for ${retryInMs} ms: the endpoint is then detached automatically`;
    throw new SkeinError('unavailable', message, { facts: { host: hostId, retryInMs } });
  }
}

/** For a reference that this replica's view does not contain. It may be an id or a name, and the actor may know it. */
function possibleReferences(reference: string): { endpointIds: string[]; name?: string } {
  const { data: name } = endpointNameSchema.safeParse(reference.toLowerCase());
  const endpointIds = idSchema.safeParse(reference).success ? [reference] : [];
  return name === undefined ? { endpointIds } : { endpointIds, name };
}

function notFound(network: NetworkEntry, reference: string): SkeinError {
  const message = `Endpoint '${reference}' not found`;
  const facts = { network: network.id, endpoint: reference };
  return new SkeinError('endpoint_not_found', message, { field: 'endpoint', facts });
}
