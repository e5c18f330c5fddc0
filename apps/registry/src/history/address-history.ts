// The holders of an address, now, at an earlier time or revision, and before.

import {
  SkeinError,
  type HistoryGap,
  type Holding,
  type ParsedRequestOf,
  type ReplyOf,
  type addressHistoryContract,
} from '@skein/contracts';
import { formatAddress, parseAddress, sortableAddress } from '@skein/ip';
import type { Deadline, RequestContext } from '@skein/messaging';
import type { FreshView } from '@skein/registry';
import type { HistoryStore } from './history-store';
import type { HistoryWriter } from './history-writer';

/** How long a request waits until the history has reached the view's revision. */
const maxCatchUpMs = 5_000;
/** Left of a request's time, so that its sender gets the error before its own timeout. */
const replyMs = 500;

type Request = ParsedRequestOf<typeof addressHistoryContract>;

export interface AddressHistoryOptions {
  readonly view: FreshView;
  readonly store: HistoryStore;
  readonly writer: Pick<HistoryWriter, 'reached' | 'written'>;
  /** Why the history can't be written, if there is a reason. */
  readonly fault: () => string | undefined;
}

export class AddressHistory {
  constructor(private readonly options: AddressHistoryOptions) {}

  async of(
    request: Request,
    context: RequestContext,
  ): Promise<ReplyOf<typeof addressHistoryContract>> {
    const { view, store } = this.options;
    const { sortable, address } = canonical(request.address);
    if (request.atTime !== undefined && request.atRevision !== undefined) {
      throw new SkeinError('invalid_request', 'Specify a time or a revision, not both', {
        field: 'atRevision',
      });
    }
    const networkId = await this.#networkIdOf(request.network, context);
    await this.#demandWritten(view.revision, context.deadline);
    // Asked together, so that both come from the same file.
    const [gaps, rows] = await Promise.all([
      store.gaps(),
      store.holdings({ ...request, sortable, networkId }),
    ]);
    const missing = gaps.filter((gap) => hasBegun(gap, request));
    const gap = missing.findLast((each) => isInside(each, request));
    const past = rows.filter((row) => hasEnded(row, request));
    // A holding that ended somewhere in the gap may have ended before that moment.
    const holders = rows.filter(
      (row) =>
        !hasEnded(row, request) && (row.untilRevision ?? Infinity) > (gap?.throughRevision ?? 0),
    );
    const lacking = missing.length === 0 ? {} : { missing };
    const facts = { address, network: networkId, ...lacking };
    if (gap !== undefined && holders.length === 0) {
      const message = `The holder of ${address} at that time is unknown: the history is missing ${gapText(gap)}`;
      throw new SkeinError('revision_compacted', message, { field: 'at', facts });
    }
    if (rows.length === 0) {
      const last = missing.at(-1);
      const message =
        last === undefined
          ? `Address ${address} has no current or earlier holder`
          : `Address ${address} is free, and earlier holders are unknown: the history is missing ${gapText(last)}`;
      throw new SkeinError('address_not_found', message, { field: 'address', facts });
    }
    return { address, revision: view.revision, holders, past, ...lacking };
  }

  /** Without this wait, an answer could lack a holder that a client already knows. */
  async #demandWritten(revision: number, deadline: Deadline): Promise<void> {
    const { writer } = this.options;
    const waitMs = Math.min(maxCatchUpMs, deadline.remainingMs() - replyMs);
    if (await writer.reached(revision, waitMs)) return;
    const fault = this.options.fault();
    const message =
      fault === undefined
        ? `The history has not reached revision ${revision} yet`
        : `The registry cannot record history: ${fault}`;
    throw new SkeinError('unavailable', message, { facts: { revision, seen: writer.written } });
  }

  /** Also finds a deleted network, by its id or its last name. */
  async #networkIdOf(
    reference: string | undefined,
    context: RequestContext,
  ): Promise<string | undefined> {
    if (reference === undefined) return undefined;
    const { view, store } = this.options;
    const known = view.network(reference)?.id ?? (await store.networkIdOf(reference));
    return known ?? (await view.findNetwork(reference, context.deadline)).id;
  }
}

function hasBegun({ fromRevision, since }: HistoryGap, { atTime, atRevision }: Request): boolean {
  if (atRevision !== undefined) return fromRevision <= atRevision;
  return atTime === undefined || since === undefined || since < atTime;
}

/** For a gap that has begun. The holders at its end are known. */
function isInside({ throughRevision, until }: HistoryGap, request: Request): boolean {
  const { atTime = Infinity, atRevision = Infinity } = request;
  return atRevision < throughRevision || atTime < until;
}

function hasEnded(row: Holding, { atTime, atRevision }: Request): boolean {
  if (row.untilRevision === undefined || row.until === undefined) return false;
  if (atRevision !== undefined) return row.untilRevision <= atRevision;
  return atTime === undefined || row.until <= atTime;
}

/** Continues "the history is missing". */
function gapText({ fromRevision, throughRevision, since, until }: HistoryGap): string {
  const end = `${new Date(until).toISOString()} (revision ${throughRevision})`;
  if (since === undefined) return `before ${end}`;
  return `from ${new Date(since).toISOString()} (revision ${fromRevision}) to ${end}`;
}

function canonical(text: string): { sortable: string; address: string } {
  const parsed = parseAddress(text);
  if (!parsed.ok) {
    throw new SkeinError('invalid_request', `'${text}' is not an IP address`, { field: 'address' });
  }
  return { sortable: sortableAddress(parsed.value), address: formatAddress(parsed.value) };
}
