// Decides whether a container may start on this host, while its runtime waits (P16). A host that
// has the service needs nobody for that (P12). Otherwise the store decides, or the share if no
// manager answers.

import type { Waiters } from '@skein/basics';
import { SkeinError, type ContainerReference, type EndpointDescription } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import { allHosts, claimOf, earlierLabelsOf, isSameService, place } from '@skein/share';
import type { Claim, Placed, Placement, PlacementFacts } from '@skein/share';
import type { Description } from '../managers/describe-endpoint';
import { keyOf, type CurrentShare } from '../share/current-share';
import type { OwnEndpoint } from '../share/own-endpoint';
import type { OwnUses } from '../share/own-uses';
import { isOfEarlierRegistry, namesakesIn, placed } from '../share/placements';
import { placedByEarlierRegistry, placementFacts, placementOfUse } from '../share/placements';
import type { ShareIntake } from '../share/share-intake';
import type { ClusterAccess, TimeLimit } from './cluster-access';
import type { CommittedEndpoint } from './registry-attaches';
import { startRefusal } from './start-refusal';

type Endpoint = Pick<CommittedEndpoint, 'id' | 'networkId'>;

export interface StartAdmissionOptions {
  readonly hostId: string;
  readonly committed: Pick<ShareIntake, 'share'>;
  readonly current: Pick<CurrentShare, 'share' | 'newlyKept'>;
  readonly own: OwnUses;
  readonly cluster: Pick<ClusterAccess, 'hasManager'>;
  readonly waiters: Waiters;
  readonly describe: (description: Description) => Promise<unknown>;
  readonly untilKnown: (endpoint: Endpoint, limit: TimeLimit) => Promise<void>;
  readonly logger: Logger;
}

export interface Start {
  readonly endpoint: Endpoint;
  readonly runtime: ContainerReference['runtime'];
  /** Returns what the runtime tells of the container. It may lack the labels. */
  readonly find: () => Promise<EndpointDescription | undefined>;
  /** The other hosts must know its names and labels before its first packet, as rules need. */
  readonly isAwaited: boolean;
}

/** A container that has just been removed on another host frees its service within this time. */
const freedWithinMs = 1_500;

export class StartAdmission {
  /** By the endpoint's id: the placement of the stopped container whose addresses it has got. */
  readonly #resumed = new Map<string, Placement | undefined>();
  /** By the endpoint's id: the name of a container that is new here, until it runs. */
  readonly #arriving = new Map<string, string | undefined>();

  constructor(private readonly options: StartAdmissionOptions) {}

  /** To be called before a start gets the addresses that the host has kept for a container. */
  resume(endpointId: string, kept: OwnEndpoint): void {
    const { own, committed } = this.options;
    const stored = own.stored(keyOf(kept));
    this.#resumed.set(endpointId, stored && placementOfUse(kept, stored, committed.share));
  }

  /** To be called when the runtime has said that the endpoint's container runs. */
  arrived(endpointId: string): void {
    this.#arriving.delete(endpointId);
  }

  forget(endpointId: string): void {
    this.#arriving.delete(endpointId);
    this.#resumed.delete(endpointId);
  }

  /**
   * Rejects if the container's service belongs to other hosts. A container whose runtime does not
   * tell its labels starts all the same. It gets clients and rights only when it is reported.
   */
  async admit({ endpoint, runtime, find, isAwaited }: Start, limit: TimeLimit): Promise<void> {
    const found = await this.#orWarn(endpoint, find);
    const claim = this.#claimOf(endpoint, runtime, found);
    if (!this.#resumed.has(endpoint.id)) this.#arriving.set(endpoint.id, found?.name);
    const describe = async (): Promise<void> => {
      const about = { host: this.options.hostId, network: endpoint.networkId };
      if (found) await this.options.describe({ ...found, ...about, endpointId: endpoint.id });
    };
    const placement = claim && (await this.#decide(endpoint, claim, describe));
    if (placement?.belongsTo) throw this.#refuse(endpoint, placement, found?.name);
    if (!isAwaited || found === undefined) return;
    await this.#orWarn(endpoint, () =>
      describe().then(() => this.options.untilKnown(endpoint, limit)),
    );
  }

  /** Returns the labels that tell the placement to a registry of 0.8.0, during an upgrade. */
  labelsForEarlierRegistry(endpoint: Endpoint, said: EndpointDescription): Record<string, string> {
    const { hostId, committed } = this.options;
    const { name, labels } = said;
    const claim = name && labels && claimOf({ ...said, name, engine: 'docker' });
    const { share } = committed;
    if (!claim || !isOfEarlierRegistry(share, endpoint.networkId, claim.name)) return {};
    const facts = this.#factsFor(endpoint, claim);
    const item = share.endpoints.find(({ id }) => id === endpoint.id);
    const self = item ? placedByEarlierRegistry(item, claim, share) : [];
    return earlierLabelsOf(
      place(claim, hostId, { ...facts, namesakes: [...facts.namesakes, ...self] }),
    );
  }

  #claimOf(
    { id }: Endpoint,
    runtime: Start['runtime'],
    found: EndpointDescription | undefined,
  ): Claim | undefined {
    const { name, project, hosts } = this.#resumed.get(id) ?? {};
    if (found?.labels === undefined && name !== undefined) return { name, project, hosts };
    return found?.name
      ? claimOf({ ...found, name: found.name, container: { runtime } })
      : undefined;
  }

  async #decide(endpoint: Endpoint, claim: Claim, describe: () => Promise<void>) {
    const { hostId, own, cluster, waiters } = this.options;
    const byShare = (): Placement => place(claim, hostId, this.#factsFor(endpoint, claim));
    const { isSpread } = this.#factsFor(endpoint, claim);
    if (isSpread || claim.hosts === allHosts) return undefined;
    if (byShare().belongsTo && cluster.hasManager && this.#isStoppedElsewhere(endpoint, claim))
      await waiters.until(() => !byShare().belongsTo, freedWithinMs);
    const placement = byShare();
    const resumed = this.#resumed.get(endpoint.id);
    // The store has the placement of a container that starts again.
    if (!placement.belongsTo && resumed && isSameService(resumed, claim)) return placement;
    // A label may select this host by labels that only the store knows.
    if (placement.belongsTo && (claim.hosts === undefined || !cluster.hasManager))
      return demandDecided(placement);
    await this.#orWarn(endpoint, describe);
    const use = own.running(endpoint.id);
    const stored = use && !own.aheadKeys.has(keyOf(use)) ? own.stored(keyOf(use)) : undefined;
    const isDecided = stored?.placement && isSameService(stored.placement, claim);
    return isDecided ? stored.placement : demandDecided(placement);
  }

  /** Adds the containers that other hosts have told of, and the one that starts again. */
  #factsFor({ id, networkId }: Endpoint, claim: Claim): PlacementFacts {
    const { hostId: host, committed, current } = this.options;
    const heard = [
      ...namesakesIn(current.share, networkId, claim.name),
      ...current.newlyKept.flatMap(placed),
    ].filter(({ item }) => item.id !== id && item.networkId === networkId);
    const placement = this.#resumed.get(id);
    const resumed: Placed[] = placement ? [{ host, placement }] : [];
    const stored = namesakesIn(committed.share, networkId, claim.name);
    // The store's word counts for each host that it knows.
    const isNews = (other: Placed): boolean =>
      !stored.some((known) => known.host === other.host && isSameService(known.placement, claim));
    return placementFacts(committed.share, networkId, claim, [...heard, ...resumed].filter(isNews));
  }

  #isStoppedElsewhere({ networkId }: Endpoint, claim: Claim): boolean {
    return namesakesIn(this.options.committed.share, networkId, claim.name)
      .filter(({ placement }) => isSameService(placement, claim))
      .every(
        ({ item }) => item.isKept || item.unready === 'stopped' || item.unready === 'stopping',
      );
  }

  /** A container that has never run here must leave no endpoint in any network, as a copy would. */
  #refuse({ id, networkId }: Endpoint, placement: Placement, name: string | undefined): SkeinError {
    const { hostId, own, committed, logger } = this.options;
    for (const [arrivingId, arrivingName] of this.#arriving) {
      const isOfContainer = arrivingId === id || (name !== undefined && arrivingName === name);
      const use = isOfContainer ? own.running(arrivingId) : undefined;
      if (use)
        own.apply(use, { kind: 'note', facts: { container: undefined, isGuessed: undefined } });
    }
    const network = committed.share.networks.find((shared) => shared.id === networkId);
    const downHosts = committed.share.hosts.flatMap((host) => (host.live ? [] : host.id));
    const refusal = startRefusal({
      placement,
      hostId,
      network: network?.name ?? networkId,
      downHosts,
    });
    logger.warn({ container: name, ...refusal.facts }, 'refused the start of a second copy');
    return refusal;
  }

  async #orWarn<Result>({ id }: Endpoint, action: () => Promise<Result>) {
    try {
      return await action();
    } catch (thrown) {
      const facts = { endpoint: id, fault: String(thrown) };
      this.options.logger.warn(facts, 'the labels of a container are not known before its start');
      return undefined;
    }
  }
}

/** Throws if the share has refused a label that a manager might accept. */
function demandDecided(placement: Placement): Placement {
  const { hosts = '', belongsTo } = placement;
  if (belongsTo === undefined || !hosts.includes('=')) return placement;
  const message = `Only a manager can tell which hosts the label skein.hosts=${hosts} selects, and none answers: try again later`;
  throw new SkeinError('unavailable', message);
}
