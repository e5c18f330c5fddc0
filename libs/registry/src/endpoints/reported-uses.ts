// Takes a host's report of what it uses an address for (ADR 34). Under a valid grant, the newer use
// is committed whatever else has changed, since its container already runs (P14). The exceptions
// are a MAC that another running container has, and a start on a host that the network does not
// trust. The host then shows a fault, and repeats the report.

import {
  keys,
  SkeinError,
  type EndpointRecord,
  type ParsedRequestOf,
  type reportUseContract,
} from '@skein/contracts';
import { causeOf, type RequestContext } from '@skein/messaging';
import { isTrusted, allowedByLabel, stampOf } from '@skein/share';
import { isRunning, judgeReport } from '@skein/uses';
import { outdated, outdatedCodes, withAttempts } from '../attempts';
import { demandEnrolled } from '../hosts/enrolments';
import { keptRecord, isResumable } from '../hosts/kept-endpoints';
import type { Needs } from '../needs';
import type { Placements } from '../placement/placements';
import type { EndpointEntry, HostEntry, NetworkEntry } from '../state/entries';
import { demandPossible, planned } from './attachment-plan';
import type { AttachmentsOptions } from './attachments';
import { describedRecord, isNamed, longNameOf, type TakenName } from './described-record';
import { forAgent, type OwnEndpoints } from './own-endpoints';
import { demandRouting } from './routing-need';

export interface ReportedUsesOptions extends Needs<'view' | 'send' | 'time'> {
  readonly ownEndpoints: OwnEndpoints;
  readonly placements: Placements;
  readonly restore: AttachmentsOptions['restore'];
}

type Report = ParsedRequestOf<typeof reportUseContract>;

/** A report, and the records that one attempt to commit it goes by. */
interface Attempt {
  readonly report: Report;
  readonly network: NetworkEntry;
  readonly host: HostEntry;
  /** The attached or kept endpoint of the host with the reported addresses. */
  readonly stored: EndpointEntry | undefined;
  readonly context: RequestContext;
}

const maxAttempts = 4;
/** How long a release waits until the addresses are free, so that a container can ask for them. */
const freeWithinMs = 3_000;

export class ReportedUses {
  constructor(private readonly options: ReportedUsesOptions) {}

  /** Returns the names of the container that other endpoints hold. */
  async take(report: Report, context: RequestContext): Promise<TakenName[]> {
    const { view, restore } = this.options;
    const { deadline } = context;
    if (view.isRestored) await restore.demandMerged(context);
    return withAttempts(maxAttempts, async () => {
      const network = await view.findNetwork(report.network, deadline);
      const host = await view.findHost(report.host, deadline);
      const stored = this.#storedFor(report, network.id);
      try {
        return await this.#attempt({ report, network, host, stored, context });
      } catch (thrown) {
        if (!outdatedCodes.has(SkeinError.from(thrown).code)) throw forAgent(thrown);
      }
      await view.refresh(keys.endpoints(network.id), deadline);
      return outdated('Too many concurrent changes of the endpoint: try again');
    });
  }

  #storedFor(
    { host, endpointId, addresses }: Report,
    networkId: string,
  ): EndpointEntry | undefined {
    const { state } = this.options.view;
    const isMeant = (endpoint: EndpointEntry): boolean =>
      endpoint.host === host &&
      endpoint.networkId === networkId &&
      endpoint.addresses[0] === addresses[0];
    const known = state.endpoint(endpointId) ?? state.kept(endpointId);
    if (known !== undefined && !isMeant(known)) {
      const message = `Endpoint ${endpointId} belongs to another host, network or address`;
      throw new SkeinError('host_mismatch', message, { field: 'endpointId' });
    }
    return (
      known ??
      [...state.keptOf(networkId).values()].find(isMeant) ??
      [...state.endpointsOf(networkId).values()].find(isMeant)
    );
  }

  async #attempt(attempt: Attempt): Promise<TakenName[]> {
    const { view, ownEndpoints, placements } = this.options;
    const { report, network, host, stored, context } = attempt;
    const { state, endpointId } = report;
    // Invariant (P14): a late report of an earlier boot, or one of a copied disk, changes nothing.
    if (host.bootId !== report.bootId || (host.state !== 'up' && isRunning(report)))
      throw new SkeinError('host_not_up', `This boot of host ${host.name} is not up`);
    const isClaim = report.isClaim === true && isRunning(report) && isResumable(network);
    const verdict = judgeReport({ stamp: report.use, isClaim }, stored && stampOf(stored));
    if (verdict === 'ignore') return [];
    if (verdict === 'refuse') {
      const message = `Host ${host.name} does not hold ${report.addresses.join(', ')}`;
      throw new SkeinError('endpoint_not_found', message, { field: 'addresses' });
    }
    if (stored && (state === 'released' || (state === 'stopped' && !isResumable(network)))) {
      const detach = { host: host.id, network: network.id, endpointId: stored.id };
      await ownEndpoints.detach({ ...detach, waitMs: freeWithinMs }, context, [unchanged(host)]);
      return [];
    }
    // Invariant (P13): a start on idle addresses is no way around a trusted label.
    const isStart = isRunning(report) && view.state.kept(stored?.id ?? '') !== undefined;
    if (isStart && !isTrusted(network, host)) demandEnrolled(network, host);
    // Invariant (P13): a claim gets only what the host could have asked for.
    if (state === 'starting' || verdict === 'claim') {
      const isNew = stored === undefined || stored.keptAs === 'spare';
      const sandbox = stored?.keptAs === 'spare' ? report.description.sandbox : undefined;
      const plan = planned({ host: host.id, sandbox }, host, endpointId, 0);
      const facts = { isResumed: !isNew, isRunning: state === 'running', engine: report.engine };
      demandPossible(view, network, [{ ...plan, ...facts, isOwn: true }]);
    }
    await this.#stopEnded(attempt);
    const { next, taken } = this.#describe(attempt);
    const change =
      report.keptAs === 'spare'
        ? { stored: undefined, next, isNamed: false }
        : { stored, next, isNamed: isNamed(report.description, next) };
    await placements.commit(change, context, async (placed) => {
      if (!(await this.#commitWithLabel(attempt, placed))) await this.#commit(attempt, placed);
    });
    return taken;
  }

  /** Two containers of a host may have exchanged their addresses, and so their MACs and names. */
  async #stopEnded({ report, network, host, context }: Attempt): Promise<void> {
    const { view, send, time } = this.options;
    const keep = report.ended
      .flatMap((id) => view.state.endpointsOf(network.id).get(id) ?? [])
      .filter((endpoint) => endpoint.host === host.id)
      .map(keptRecord);
    if (keep.length === 0 || !isResumable(network)) return;
    const wanted = { endpointIds: keep.map(({ id }) => id), keep, isSilent: false };
    const command = { kind: 'detach', ...wanted, cause: causeOf(context, time) } as const;
    const { revision } = await send(network.id, command, context);
    await view.demandReached(revision, context.deadline);
  }

  /** Invariant (P10): a container gets nothing but the addresses from the one that had them. */
  #describe({ report, network, host, stored, context }: Attempt): {
    readonly next: EndpointRecord;
    readonly taken: TakenName[];
  } {
    const { endpointId: id, engine, mac, use, description } = report;
    const blank: EndpointEntry = {
      id,
      networkId: network.id,
      host: host.id,
      name: longNameOf(id),
      aliases: [],
      labels: {},
      addresses: stored?.addresses ?? report.addresses,
      mac,
      created: causeOf(context, this.options.time),
      revision: 0,
    };
    const isSpare = report.keptAs === 'spare';
    const { revision: _, keptAs: __, ...base } = stored?.id === id && !isSpare ? stored : blank;
    const holderOf = (name: string): string | undefined => {
      const holder = this.options.view.endpointNamed(network.id, name)?.id;
      return isRunning(report) && holder !== stored?.id ? holder : undefined;
    };
    const listings = network.discovery === true ? description.listings : null;
    const record = { ...base, use, ...(engine && { engine }) };
    return describedRecord(record, isSpare ? {} : { ...description, listings }, holderOf);
  }

  /**
   * Commits the record with the further addresses of its label, which the container may already
   * use. Returns false if it can have none. `Allowances` then shows the reason, and tries again.
   */
  async #commitWithLabel(attempt: Attempt, record: EndpointRecord): Promise<boolean> {
    const allowedAddresses = allowedByLabel(attempt.network, record.labels);
    if (record.allowedAddresses !== undefined || allowedAddresses.length === 0) return false;
    const allowed = { ...record, allowedAddresses, isAllowedByLabel: true } as const;
    try {
      demandRouting(this.options.view, attempt.network, allowed, 'allowedAddresses');
      await this.#commit(attempt, allowed);
      return true;
    } catch (thrown) {
      if (SkeinError.from(thrown).field !== 'allowedAddresses') throw thrown;
      return false;
    }
  }

  async #commit(attempt: Attempt, record: EndpointRecord): Promise<void> {
    const { view, send } = this.options;
    const { report, network, host, stored, context } = attempt;
    const isKept = !isRunning(report);
    const command = {
      kind: 'use' as const,
      record: isKept ? { ...keptRecord(record), keptAs: report.keptAs } : record,
      bootId: host.bootId,
      isKept,
      ifRevision: stored?.revision ?? 0,
      conditions: [unchanged(host), { key: keys.network(network.id), revision: network.revision }],
      cause: causeOf(context, this.options.time),
    };
    const { revision } = await send(network.id, command, context);
    await view.demandReached(revision, context.deadline);
  }
}

function unchanged({ id, revision }: HostEntry): { key: string; revision: number } {
  return { key: keys.host(id), revision };
}
