// Attaches and detaches this host's endpoints, for all container runtimes. `chooseAddresses` decides
// which addresses a container gets, and each call becomes an input for their use.
//
// An attach has two steps, so that a runtime can go on while the hosts program the endpoint.

import {
  describeOwnContract,
  descriptionSchema,
  detachOwnContract,
  SkeinError,
  type RequestOf,
  type ShareEndpoint,
  type ShareNetwork,
} from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import type { Logger, Messenger } from '@skein/messaging';
import { elapsed, type Waiters } from '@skein/basics';
import { canonicalJson } from '@skein/share';
import { chooseAddresses, hasRun, idleUses, isGivenUp, isGuessed } from '@skein/uses';
import {
  isOfOne,
  isRunning,
  keptAs,
  type Choice,
  type Container,
  type ContainerUse,
  type Starting,
} from '@skein/uses';
import * as z from 'zod';
import type { HostStatus } from '../managers/host-status';
import { keyOf, type CurrentShare } from '../share/current-share';
import {
  ClusterAccess,
  answerMs,
  newContainerRefused,
  noLimit,
  registryTimeoutMs,
  type ClusterAccessOptions,
  type ClusterSide,
  type TimeLimit,
} from './cluster-access';
import {
  isCommitted,
  mayPass,
  sendWhatFits,
  type Description,
  type TakenName,
} from '../managers/describe-endpoint';
import { merged, type OwnEndpoint } from '../share/own-endpoint';
import type { OwnUses } from '../share/own-uses';
import type { ShareIntake } from '../share/share-intake';
import { lastTryMs, RegistryAttaches } from './registry-attaches';
import type { AttachRequest, CommittedEndpoint } from './registry-attaches';
import { overdueMs, type UseReports } from '../managers/use-reports';
import { IdleAddresses, macForNew } from './idle-addresses';
import { finishAloneMs, HostWaits, managerPollMs, storeWaitMs } from './host-waits';
import type { HostWaitsOptions } from './host-waits';
import { StartAdmission } from './start-admission';

export type DetachRequest = Omit<RequestOf<typeof detachOwnContract>, 'host' | 'keeps'>;

export interface HostEndpointsOptions extends ClusterAccessOptions {
  readonly messenger: Pick<Messenger, 'request'>;
  readonly committed: Pick<ShareIntake, 'isKnown' | 'revision' | 'share'>;
  readonly current: Pick<CurrentShare, 'share' | 'endpoint' | 'newlyKept'>;
  readonly status: Pick<HostStatus, 'faults'>;
  readonly ledger: { release(endpointId: string): void };
  readonly mailbox: { program(): Promise<unknown> };
  readonly waiters: Waiters;
  readonly own: OwnUses;
  readonly reports: UseReports;
  readonly exchange: HostWaitsOptions['exchange'];
  readonly logger: Logger;
}

const sharePollMs = 200;
/** `docker stop` can return before Docker has released the container's addresses. */
const releaseWaitMs = 1_000;

/** By this text in a container's error, the agent knows that it must repeat the start. */
export const repeatedStartText =
  'Skein starts this container in a moment, when Docker can tell which addresses are its own';

/** The store may have given other addresses to this id, so the attach needs a new one. */
export class UsedIdError extends SkeinError {
  constructor() {
    super('unavailable', 'The start of this container was interrupted: start it again');
  }
}

export class HostEndpoints {
  readonly side: ClusterSide;
  readonly cluster: ClusterAccess;
  readonly attaches: RegistryAttaches;
  readonly admission: StartAdmission;
  readonly #idle: IdleAddresses;
  readonly #waits: HostWaits;

  constructor(private readonly options: HostEndpointsOptions) {
    const { messenger, committed, current, status } = options;
    this.side = {
      messenger,
      isShareKnown: () => committed.isKnown,
      share: () => current.share,
      committed: (id) => current.endpoint(id),
      faults: () => status.faults,
      describe: (description) => this.describe(description),
    };
    this.cluster = new ClusterAccess(this.side, options);
    const dependencies = { ...options, side: this.side, cluster: this.cluster };
    this.#idle = new IdleAddresses(dependencies);
    this.attaches = new RegistryAttaches(dependencies);
    this.#waits = new HostWaits({ ...dependencies, attaches: this.attaches });
    this.admission = new StartAdmission({
      ...dependencies,
      describe: (description) => this.describe(description),
      untilKnown: (endpoint, limit) => this.#waits.untilKnown(endpoint, limit),
    });
  }

  /** The endpoints that this host keeps for stopped containers, the last to stop first. */
  get stopped(): readonly OwnEndpoint[] {
    return this.options.own.stopped.filter((use) => keptAs(use) !== 'spare');
  }

  /** Whether this host has had a container of this name in the network, and may have it again. */
  hasRun(networkId: string, containers: readonly Container[]): boolean {
    return hasRun(this.options.own.records, networkId, containers);
  }

  /** Returns the container that the endpoint is probably of. */
  containerOf(endpointId: string): Container | undefined {
    return this.options.own.running(endpointId)?.container;
  }

  /** Returns the name of the container that the endpoint is certainly of. */
  containerNameOf(endpointId: string): string | undefined {
    const use = this.options.own.running(endpointId);
    return use?.isGuessed === true ? undefined : use?.container?.name;
  }

  /** Whether a guess may have given the endpoint the addresses of another container. */
  mayDisplace(endpointId: string): boolean {
    const use = this.options.own.running(endpointId);
    return use?.isGuessed === true && use.container !== undefined;
  }

  /** Whether a displaced container gets a spare, even if all of `waiting` ask before it. */
  hasSpareAfter(networkId: string, waiting: readonly Container[]): boolean {
    const situation = this.#idle.situationIn(networkId);
    const idle = [
      ...idleUses(situation, networkId, 'spare'),
      ...idleUses(situation, networkId, 'job'),
    ];
    const unknown = waiting.filter((container) => !this.hasRun(networkId, [container]));
    return !situation.isDrained && idle.length > unknown.length;
  }

  /** The containers that have had addresses in the network and have none now, the last to stop first. */
  idleContainers(networkId: string): Container[] {
    const idle = this.options.own.records.filter(
      (own) => own.networkId === networkId && (!isRunning(own) || isGuessed(own)),
    );
    return idle.flatMap(({ container }) => container ?? []).reverse();
  }

  /** Waits until this host has its share, which has all its endpoints. */
  async list(idPrefix: string): Promise<ShareEndpoint[]> {
    const { hostId, time } = this.options;
    await this.cluster.reached;
    while (!this.side.isShareKnown()) await elapsed(time, sharePollMs);
    return this.side
      .share()
      .endpoints.filter(({ host, id }) => host === hostId && id.startsWith(idPrefix));
  }

  hasAddressIn(networkId: string): boolean {
    return this.options.own.records.some((own) => own.networkId === networkId && !isGivenUp(own));
  }

  /** A network on which this host has or keeps an endpoint, by id or name. */
  network(reference: string): ShareNetwork | undefined {
    const { networks } = this.side.share();
    return networks.find(({ id, name }) => id === reference || name === reference.toLowerCase());
  }

  /**
   * The first step of an attach. Resolves when the endpoint has its addresses. `isRepeated` says
   * that an earlier run of the agent has begun this attach.
   */
  async attach(
    request: AttachRequest,
    limit: TimeLimit,
    isRepeated = false,
  ): Promise<CommittedEndpoint> {
    const { own, reports, waiters } = this.options;
    const { endpointId: id, engine, isGuess, mac } = request;
    await this.cluster.demandConnected();
    await this.#shareKnown(limit);
    const known = own.running(id);
    if (known !== undefined) return known;
    const networkId =
      this.network(request.network)?.id ?? (await this.#leftNetworkId(request, limit));
    const isFree = (): boolean => !this.#isHeldHere(networkId, request.addresses);
    if (engine !== undefined && !isFree()) await waiters.until(isFree, releaseWaitMs);
    const situation = () => this.#idle.situationIn(networkId);
    const choose = (more?: Partial<Starting>) =>
      chooseAddresses({ ...request, networkId, ...more }, situation());
    const chooseAlone = () =>
      chooseAddresses({ ...request, networkId }, { ...situation(), managers: 'lost' });
    let choice = choose();
    if (choice.kind === 'wait') {
      const isServed = (): boolean => 'use' in choose();
      await waiters.until(isServed, storeWaitMs);
      // A slow engine may take longer to tell who has got these addresses.
      const isOpen = (use: ContainerUse): boolean =>
        use.networkId === networkId && isGuessed(use) && isOfOne(use, request.containers ?? []);
      const isDecided = (): boolean => isServed() || !own.records.some(isOpen);
      await waiters.until(isDecided, limit.remainingMs() - answerMs);
      choice = choose({ isGuess: false });
    }
    if (choice.kind === 'ask') {
      await Promise.all(choice.released.map((use) => reports.settled(use, registryTimeoutMs)));
      const granted = await this.#askStore(request, choice.preferred, chooseAlone, limit);
      if (granted !== undefined) return granted;
      choice = chooseAlone();
    }
    if (choice.kind === 'repeat') throw new SkeinError('unavailable', repeatedStartText);
    if (!('use' in choice)) throw newContainerRefused();
    if (isRepeated) {
      void this.tryDetach(id, request.network);
      throw new UsedIdError();
    }
    const kept = choice.kind === 'kept' ? choice.use : undefined;
    const { name, aliases, labels, container, sandbox } = request;
    const facts = {
      id,
      engine,
      mac: mac ?? kept?.mac ?? macForNew(choice.use),
      container: kept?.container && { ...kept.container, isRemoved: undefined },
      description: engine ? undefined : { name, aliases, labels, container, sandbox },
      isGuessed: isGuess,
    };
    this.#demandFree(networkId, facts.mac);
    if (kept !== undefined && keptAs(kept) !== 'spare') this.admission.resume(id, kept);
    return own.apply(choice.use, { kind: 'start', facts });
  }

  /**
   * Invariant (P12): if the host has addresses that it would use without a manager, the store gets
   * only some of the time. Returns undefined if the start must go on with those addresses.
   */
  async #askStore(
    request: AttachRequest,
    preferred: string[] | undefined,
    chooseAlone: () => Choice<OwnEndpoint>,
    limit: TimeLimit,
  ): Promise<CommittedEndpoint | undefined> {
    const { own, waiters } = this.options;
    const { endpointId: id, network } = request;
    let isAbandoned = false;
    const abandon = (): void => {
      isAbandoned = true;
      void this.tryDetach(id, network);
    };
    const hasOwn = (): boolean => 'use' in chooseAlone();
    const forStore = { remainingMs: () => limit.remainingMs() - (hasOwn() ? finishAloneMs : 0) };
    if (hasOwn() && forStore.remainingMs() < lastTryMs) return undefined;
    let granted: CommittedEndpoint;
    try {
      granted = await this.attaches.attach(request, preferred, forStore, abandon);
    } catch (thrown) {
      const error = SkeinError.from(thrown);
      const isFull = error.code === 'pool_exhausted' && chooseAlone().kind === 'kept';
      if (!isFull && !(mayPass(error) && hasOwn())) throw thrown;
      if (isAbandoned) throw new UsedIdError();
      return undefined;
    }
    // The answer can come without the share, and the host cannot use a grant that its share lacks.
    const isInShare = (): boolean => own.running(id) !== undefined;
    while (!isInShare() && hasOwn() && forStore.remainingMs() > 0)
      await waiters.until(isInShare, managerPollMs);
    if (isInShare() || !hasOwn()) return granted;
    abandon();
    throw new UsedIdError();
  }

  /** Whether a running container of this host has one of these addresses. */
  #isHeldHere(networkId: string, wanted: readonly string[] = []): boolean {
    if (wanted.length === 0) return false;
    return this.side
      .share()
      .endpoints.filter((endpoint) => endpoint.networkId === networkId)
      .filter(({ addresses }) => addresses.some((text) => wanted.includes(withoutPrefix(text))))
      .some(({ id }) => this.options.own.running(id) !== undefined);
  }

  /** Refuses the MAC of a running container, as a manager would. */
  #demandFree(networkId: string, mac: string): void {
    const { hostId, own } = this.options;
    const others = this.cluster.hasManager ? [] : this.side.share().endpoints;
    const all = [...own.records.filter(isRunning), ...others.filter(({ host }) => host !== hostId)];
    const holder = all.find((endpoint) => endpoint.networkId === networkId && endpoint.mac === mac);
    if (holder) throw new SkeinError('mac_taken', `${mac} is held by endpoint ${holder.id}`);
  }

  /** The share lacks a network whose last address this host has released. Its id is needed only to ask for former addresses. */
  async #leftNetworkId(
    { network, containers = [] }: AttachRequest,
    limit: TimeLimit,
  ): Promise<string> {
    const former = this.options.own.records.filter((own) => isOfOne(own, containers));
    if (former.length === 0 || former.some(({ networkId }) => networkId === network))
      return network;
    // If the lookup fails, the attach that follows reports the error.
    return this.cluster.findNetwork(network, limit).then(
      ({ id }) => id,
      () => network,
    );
  }

  /** The first share has the addresses that this host keeps. It follows the registration within a moment, unless the manager fails then. */
  async #shareKnown(limit: TimeLimit): Promise<void> {
    const { committed, savedStart, waiters, mailbox } = this.options;
    if (committed.isKnown) return;
    const waitMs = Math.max(savedStart.withinMs, Math.min(storeWaitMs, limit.remainingMs()));
    await waiters.until(() => committed.isKnown, waitMs);
    await mailbox.program();
  }

  /** A saved use must not be taken for a new endpoint, only because the first share is late. */
  async #demandShareFor(endpointId: string, limit: TimeLimit): Promise<void> {
    const { own } = this.options;
    const { isShareKnown } = this.side;
    if (isShareKnown() || own.records.every(({ id }) => id !== endpointId)) return;
    await this.#shareKnown(limit);
    if (!isShareKnown()) throw new SkeinError('unavailable', 'This host has not got its state yet');
  }

  /**
   * The second step of an attach. Resolves when this host has the interface, and the other hosts have been waited for (P6). If it
   * rejects, the endpoint stays attached.
   */
  async waitUntilPlugged(request: AttachRequest, limit: TimeLimit): Promise<void> {
    const { endpointId: id, containers = [], isGuess, addresses } = request;
    await this.#demandShareFor(id, limit);
    await this.#waits.untilPlugged(request, limit);
    const [container] = containers;
    if (container !== undefined && isGuess !== true)
      this.name(id, { ...container, isFixed: addresses !== undefined });
  }

  /** Takes running containers out of their services, and waits until the other hosts have done that. Never rejects. */
  async withdraw(isStopping: (endpoint: OwnEndpoint) => boolean): Promise<void> {
    const { hostId: host, own, time } = this.options;
    const endMs = time.monotonicMs() + registryTimeoutMs;
    const limit = { remainingMs: () => endMs - time.monotonicMs() };
    const tell = async ({ id, networkId }: OwnEndpoint): Promise<void> => {
      await this.describe({ host, network: networkId, endpointId: id, readiness: 'stopping' });
      await this.#waits.untilKnown({ id, networkId }, limit);
    };
    const running = own.records.filter((each) => isRunning(each) && isStopping(each));
    // A container may end meanwhile.
    await Promise.allSettled(running.map(tell));
  }

  /** Notes which container has the endpoint, so that it can get the addresses again. */
  name(endpointId: string, container: Container): void {
    const { own } = this.options;
    const known = own.running(endpointId);
    if (known === undefined) return;
    this.admission.arrived(endpointId);
    const isSame = known.container?.name === container.name;
    const named = { ...(isSame ? known.container : { isJob: true }), ...container };
    if (!isGuessed(known) && canonicalJson(named) === canonicalJson(known.container)) return;
    if (isGuessed(known) && !isSame) this.#idle.compensate(known, container);
    own.apply(known, { kind: 'note', facts: { container: named, isGuessed: undefined } });
  }

  /**
   * Resolves when the store has the description, with the names that other endpoints hold, or when it is clear that this will take longer.
   * Rejects if the registry refuses it meanwhile.
   */
  async describe(description: Description): Promise<TakenName[]> {
    const { own, reports, messenger } = this.options;
    const { host, network, endpointId, waitMs: _, ...given } = description;
    // An invalid field would make every later report of the use invalid too.
    const { data: said, error } = descriptionSchema.safeParse(given);
    if (error) throw new SkeinError('invalid_request', z.prettifyError(error));
    if (this.cluster.isHostStopping && said.readiness === 'ready') said.readiness = 'stopping';
    await this.#demandShareFor(endpointId, noLimit);
    // The share of a slow host may still lack a new endpoint.
    if (own.find(endpointId) === undefined) {
      const { reply, shortage } = await sendWhatFits(said, (fitting) =>
        messenger.request(describeOwnContract, { host, network, endpointId, ...fitting }),
      );
      if (shortage !== undefined) throw shortage;
      return reply.taken;
    }
    let use = own.running(endpointId);
    if (use === undefined)
      throw new SkeinError('endpoint_not_found', `Endpoint '${endpointId}' not found`);
    if (said.labels) Object.assign(said.labels, this.admission.labelsForEarlierRegistry(use, said));
    const facts = { description: merged(use.description, said) };
    const stored = own.aheadKeys.has(keyOf(use)) ? undefined : own.stored(keyOf(use));
    // The store lacks a service for which it had no address, so that is tried again.
    const isLacking = stored !== undefined && !isCommitted(facts.description, stored);
    if (isLacking || canonicalJson(facts.description) !== canonicalJson(use.description))
      use = own.apply(use, { kind: 'describe', facts });
    await reports.settled(use, storeWaitMs);
    const answer = reports.answerFor(endpointId);
    if (answer?.refusal !== undefined && answer.use.stamp === use.stamp) throw answer.refusal;
    return answer?.taken ?? [];
  }

  /**
   * The container has stopped, and the host keeps its addresses if it may return. Also succeeds if the endpoint does not exist. With `waitMs`,
   * waits until the interface is gone, and while a manager answers, until released addresses are free.
   */
  async detach(request: DetachRequest, limit?: TimeLimit): Promise<void> {
    const { hostId: host, own, reports, mailbox, ledger } = this.options;
    const { endpointId: id, waitMs = 0 } = request;
    this.attaches.forget(id);
    this.admission.forget(id);
    await this.cluster.reached;
    // After a power cut, Docker detaches its former endpoints at once. Only the share tells that their addresses are kept (P12).
    await this.#shareKnown(limit ?? noLimit);
    ledger.release(id);
    const known = own.find(id);
    if (known === undefined) {
      if (!this.side.isShareKnown() && own.records.some((each) => each.id === id)) return;
      // The host does not know the endpoint, but its attach may have been committed.
      const send = ({ messenger }: ClusterSide, timeoutMs: number) =>
        messenger.request(detachOwnContract, { host, ...request }, { timeoutMs });
      return void (await this.cluster.ask(send, limit));
    }
    if (known.id !== id) return;
    // Of the runtimes without an engine, only Podman can be asked whether a stopped container still exists.
    const isForgotten =
      !known.engine && known.container?.isListed !== true && this.cluster.hasManager;
    const mayReturn = known.container !== undefined && !isForgotten;
    const becomesSpare = !mayReturn && isRunning(known) && this.#idle.takesBack(known);
    const stopped = own.apply(known, { kind: 'stop', mayReturn: mayReturn || becomesSpare });
    if (becomesSpare && known.container !== undefined) void this.giveBack(id);
    await reports.settled(stopped, Math.max(overdueMs, waitMs));
    if (waitMs > 0) await mailbox.program();
  }

  /** A stopped container that has got another name no longer keeps the former one (P16). */
  renameStopped(use: OwnEndpoint, name: string): void {
    const description = { ...use.description, name };
    this.options.own.apply(use, { kind: 'describe', facts: { description } });
  }

  /** To be called when a stopped container has been removed. */
  giveBack(endpointId: string): Promise<void> {
    return this.#idle.giveBack(endpointId);
  }

  /** For the registry, which needs kept addresses back. Returns whether they are free. */
  releaseKept(endpointId: string): Promise<boolean> {
    return this.#idle.release(endpointId);
  }

  /** Tries once, and returns whether it has succeeded. Each plugin searches for endpoints without a container, and then tries again. */
  async tryDetach(endpointId: string, network: string): Promise<boolean> {
    try {
      await this.detach({ endpointId, network, waitMs: 0 });
      return true;
    } catch (thrown) {
      const facts = { endpoint: endpointId, fault: String(thrown) };
      this.options.logger.failed('release an endpoint', facts);
      return false;
    }
  }
}
