// Moves a service to another host, which makes its former containers second copies (P16). A move
// writes one record after the other. So a new active registry first finishes the moves that are
// incomplete, as after a crash or a restore.

import { listed } from '@skein/basics';
import { keys, SkeinError, type moveServiceContract } from '@skein/contracts';
import type { ParsedRequestOf, ReplyOf, ShareEndpoint } from '@skein/contracts';
import { causeOf, Deadline, type RequestContext } from '@skein/messaging';
import {
  admitsAll,
  afterMove,
  canonicalJson,
  claimedName,
  containerNameOf,
  lastMove,
} from '@skein/share';
import { isSameService, placementOf, type Claim, type Move, type Placement } from '@skein/share';
import { Outdated, outdatedCodes, withAttempts } from '../attempts';
import type { Needs } from '../needs';
import { PeriodicTask } from '../periodic-task';
import type { EndpointEntry, NetworkEntry } from '../state/entries';
import { hostFactsOf, placedIn, type PlacedEntry } from './namesakes';
import type { Placements } from './placements';

export interface ServiceMovesOptions extends Needs<'view' | 'feeds' | 'send' | 'time' | 'logger'> {
  readonly placements: Placements;
}

type Moved = ReplyOf<typeof moveServiceContract>;

interface Plan {
  /** Both get the containers of the service. */
  readonly moveOf: (members: readonly PlacedEntry[]) => Move | undefined;
  readonly changedBy: (members: readonly PlacedEntry[], move: Move) => readonly PlacedEntry[];
}

const maxAttempts = 5;
const retryMs = 500;
const finishWithinMs = 10_000;
const hostWaitMs = 2_000;
const maxNamed = 10;

export class ServiceMoves extends PeriodicTask {
  constructor(private readonly options: ServiceMovesOptions) {
    super(options.time, retryMs, () => this.#finishAll());
  }

  /**
   * Moves the service in each network that its containers are in, since each can refuse a start.
   */
  async move(
    request: ParsedRequestOf<typeof moveServiceContract>,
    context: RequestContext,
  ): Promise<Moved> {
    const { view, feeds } = this.options;
    const network = await view.findNetwork(request.network, context.deadline);
    const { id: host } = await view.findHost(request.host, context.deadline);
    await view.refresh(keys.endpoints(network.id), context.deadline);
    const claim = this.#meant(network, request.service);
    const members = this.#membersOf(network.id, claim);
    const networks = this.#networksOf(members, claim);
    const facts = hostFactsOf(view.state, network.id);
    const former = members.filter(
      (member) => afterMove(member, { to: host, moves: 0 }, facts).belongsTo,
    );
    const excluding = members.find(({ placement }) => !admitsAll(placement, [host], facts));
    for (const { id } of request.dryRun ? [] : networks)
      await this.#apply(id, claim, context, {
        moveOf: (all) => nextMove(all, host),
        changedBy: (all) => all,
      });
    // So that a start there can follow at once. The former host may be down for good.
    if (!request.dryRun)
      await feeds.programmed(network.id, () => [host], view.revision, hostWaitMs);
    return {
      service: claimedName(claim),
      host,
      networks: networks.map(({ name }) => name).sort(),
      formerCopies: former.map(({ endpoint }) => ({
        name: containerNameOf(endpoint),
        host: endpoint.host,
      })),
      ...(excluding && { excludingLabel: excluding.placement.hosts }),
      revision: view.revision,
    };
  }

  /** Takes what the hosts report after a restore, since a move may be newer than the backup. */
  async adopt(reported: readonly ShareEndpoint[], context: RequestContext): Promise<void> {
    const { state } = this.options.view;
    for (const { id, host, placement } of reported) {
      const stored = state.endpoint(id) ?? state.kept(id);
      const known = stored && placementOf(stored);
      if (stored?.host !== host || known === undefined || placement === undefined) continue;
      if (isSameService(known, placement) && (placement.moves ?? 0) > (known.moves ?? 0))
        await this.#write(stored, placement, context);
    }
  }

  /** A name without its project must have only one meaning. */
  #meant({ id, name: network }: NetworkEntry, name: string): Claim {
    const all = placedIn(this.options.view.state, id).map(({ placement }) => placement);
    const exact = all.find((claim) => claimedName(claim) === name);
    const named = all.filter((claim) => claim.name === name);
    const meanings = [...new Set(named.map(claimedName))].sort();
    const found = exact ?? (meanings.length === 1 ? named[0] : undefined);
    if (found !== undefined) return found;
    const details = { field: 'service', facts: { network, service: name } };
    if (meanings.length > 1) {
      const message = `Several projects have a service ${name}: name one of ${listed(meanings, maxNamed)}`;
      throw new SkeinError('invalid_request', message, details);
    }
    const message = `No host has a container of '${name}' in network ${network}, so it can start on any host`;
    throw new SkeinError('service_not_found', message, details);
  }

  #membersOf(networkId: string, claim: Claim): PlacedEntry[] {
    const all = placedIn(this.options.view.state, networkId);
    return all.filter(({ placement }) => isSameService(placement, claim));
  }

  #networksOf(members: readonly PlacedEntry[], claim: Claim): NetworkEntry[] {
    const { state } = this.options.view;
    const keyOf = ({ host, endpoint }: PlacedEntry): string =>
      `${host} ${containerNameOf(endpoint)}`;
    const containers = new Set(members.map(keyOf));
    return [...new Set(members.flatMap(({ host }) => [...state.networksOf(host)]))]
      .filter((id) => this.#membersOf(id, claim).some((other) => containers.has(keyOf(other))))
      .flatMap((id) => state.network(id) ?? []);
  }

  async #finishAll(): Promise<void> {
    const { view, time, logger } = this.options;
    if (view.isRestored) return;
    try {
      for (const { id } of view.state.networks()) {
        const placed = placedIn(view.state, id);
        // A service that was removed and started again has nothing to do with its earlier moves.
        const services = Map.groupBy(
          placed,
          ({ placement }) => `${claimedName(placement)} ${placement.since}`,
        );
        for (const members of services.values()) {
          const [first] = behind(members, lastMove(members));
          if (first === undefined) continue;
          const deadline = Deadline.after(finishWithinMs, () => time.monotonicMs());
          const context = { requestId: 'finish-move', subject: 'move-service', deadline };
          await this.#apply(id, first.placement, context, finishing(first.placement));
        }
      }
      this.stop();
    } catch (thrown) {
      logger.failed('finish the moves of services', { error: String(thrown) });
    }
  }

  #apply(
    networkId: string,
    claim: Claim,
    context: RequestContext,
    { moveOf, changedBy }: Plan,
  ): Promise<void> {
    const { view, placements } = this.options;
    return placements.alone(networkId, claim.name, context, async () => {
      const move = moveOf(this.#membersOf(networkId, claim));
      if (move === undefined) return;
      await withAttempts(maxAttempts, async () => {
        const members = this.#membersOf(networkId, claim);
        // The former copies come first, so that two hosts never serve at once.
        const changed = changedBy(members, move).toSorted(
          (one, other) => Number(one.host === move.to) - Number(other.host === move.to),
        );
        const facts = hostFactsOf(view.state, networkId);
        try {
          for (const member of changed)
            await this.#write(member.endpoint, afterMove(member, move, facts), context);
          return undefined;
        } catch (thrown) {
          const { code } = SkeinError.from(thrown);
          if (!outdatedCodes.has(code) && !goneCodes.has(code)) throw thrown;
          await view.refresh(keys.endpoints(networkId), context.deadline);
          return new Outdated(thrown);
        }
      });
    });
  }

  async #write(
    { revision: ifRevision, ...stored }: EndpointEntry,
    placement: Placement,
    context: RequestContext,
  ): Promise<void> {
    const { view, send, time } = this.options;
    if (canonicalJson(placement) === canonicalJson(stored.placement)) return;
    const cause = causeOf(context, time);
    const change = { record: { ...stored, placement }, ifRevision, cause };
    const bootId = view.state.host(stored.host)?.bootId ?? '';
    const command = view.state.kept(stored.id)
      ? ({ kind: 'use', isKept: true, bootId, ...change } as const)
      : ({ kind: 'update', ...change } as const);
    const { revision } = await send(stored.networkId, command, context);
    await view.demandReached(revision, context.deadline);
  }
}

const goneCodes: ReadonlySet<string> = new Set(['endpoint_not_found', 'endpoint_gone']);

function nextMove(members: readonly PlacedEntry[], to: string): Move {
  return { to, moves: (lastMove(members)?.moves ?? 0) + 1 };
}

/** Returns the containers that have missed the move. */
function behind(members: readonly PlacedEntry[], move: Move | undefined): PlacedEntry[] {
  return members.filter(({ placement }) => (placement.moves ?? Infinity) < (move?.moves ?? 0));
}

function finishing({ since }: Placement): Plan {
  const ofSameAge = (all: readonly PlacedEntry[]): PlacedEntry[] =>
    all.filter(({ placement }) => placement.since === since);
  return {
    moveOf: (all) => lastMove(ofSameAge(all)),
    changedBy: (all, move) => behind(ofSameAge(all), move),
  };
}
