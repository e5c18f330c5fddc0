// Registration, heartbeats, leases and draining of hosts, and marking them as down. Each change is one transaction that compares the host's
// record with this replica's view.

import {
  demandRevision,
  hostProtocolVersion,
  hostTooOld,
  isTooOld,
  keys,
  removedHostRecordSchema,
  SkeinError,
  type Compare,
  type HostRecord,
  type KeyValue,
  type ParsedRequestOf,
  type RemovedHostRecord,
  type ReplyOf,
  type drainHostContract,
  type heartbeatContract,
  type registerHostContract,
  type updateHostContract,
  type Operation,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import { isIndirect } from '@skein/share';
import { commitAuthored } from '@skein/store-client';
import { Mutex, unchanged as unchangedKey } from '@skein/basics';
import { outdated, withAttempts } from '../attempts';
import type { Needs } from '../needs';
import type { HostEntry } from '../state/entries';
import type { DownSightings } from './down-sightings';
import { flapsAfterDown, flapsAfterReboot, holdBackMs } from './flap-rule';
import type { HeartbeatPace } from './heartbeat-pace';
import { releaseFormerBoot } from './host-reboot';
import {
  absent,
  copyRefusal,
  isSameRecord,
  mayBeCopy,
  putHost,
  recordOf,
  refuseDeadBoot,
  refuseRemoved,
  refuseUnconfirmed,
  registered,
  unchanged,
  withTrustedLabels,
  type Registration,
} from './host-record';
import type { HostRelease } from './host-release';
import { noteMovedDevices } from './moved-devices';
import { publicPathsOf } from './public-paths';
import type { Heartbeat } from './roster';
import { clashes, placeOf } from './site-rule';
import type { UntrustedHosts } from './untrusted-hosts';

export interface HostRegistryOptions extends Needs<
  'store' | 'view' | 'feeds' | 'roster' | 'time' | 'fence'
> {
  readonly pace: HeartbeatPace;
  readonly release: HostRelease;
  readonly sightings: DownSightings;
  readonly untrusted: Pick<UntrustedHosts, 'exclude'>;
  /** Lease that an answer to a heartbeat grants. */
  readonly leaseMs: number;
  /** Whether this process is certainly the active registry now. */
  readonly isActive: () => boolean;
  /** Returns conditions for the registration of the host, or throws. Default: none. */
  readonly admit?: Admit | undefined;
  readonly managers?: { has(hostId: string): Promise<boolean> } | undefined;
}

export interface Admission {
  readonly compare: readonly Compare[];
  /** The labels of the host's join token, and the write that takes them from its identity, so that they are applied once. */
  readonly pending?: {
    readonly trustedLabels: Record<string, string>;
    readonly put: Operation;
  };
}

export type Admit = (hostId: string, context: RequestContext) => Promise<Admission | undefined>;

type Registered = ReplyOf<typeof registerHostContract>;
type NewHost = Pick<Registration, 'id' | 'name' | 'vtep' | 'publicAddress' | 'bootId'>;
type Drain = ParsedRequestOf<typeof drainHostContract>;

/** A heartbeat keeps other boots out for three intervals. Silence alone admits no other machine. */
const bootAliveMs = 1_500;
/** How many times a transaction is tried if the compared record is outdated. */
const maxAttempts = 4;

export class HostRegistry {
  readonly #mutex = new Mutex();

  constructor(private readonly options: HostRegistryOptions) {}

  /**
   * Commits the host as `up`, after releasing the endpoints of its previous boot. Returns when this replica's view contains the record.
   * Throws `host_conflict`, `host_removed`, `boot_replaced`, `boot_unconfirmed`,
   * `host_held_back` or `version_unsupported`.
   */
  async register(registration: Registration, context: RequestContext): Promise<Registered> {
    const { view, release } = this.options;
    this.#refuseTooOld(registration.id, registration);
    const takeDown = (host: string, reason: string) =>
      this.takeDown([{ host, reason }], flapsAfterReboot);
    return withAttempts(maxAttempts, async () => {
      const known = view.state.host(registration.id);
      refuseDeadBoot(registration, known);
      if (known !== undefined && mayBeCopy(registration, known)) {
        await this.#refuseCopy(known);
        if (view.state.host(known.id) !== known) return outdated('The host has changed: try again');
      }
      refuseUnconfirmed(registration, known);
      this.#refuseWhileOtherBootRuns(registration);
      await releaseFormerBoot({ view, release, takeDown }, registration, context);
      const reply = await this.#mutex.pass(() => this.#tryRegister(registration, context));
      if (reply !== undefined) return reply;
      await view.refresh(keys.hosts, context.deadline);
      return outdated('Timed out while registering the host');
    });
  }

  /** Throws `host_conflict` or `host_removed` if a registration would. */
  async demandWelcome(host: NewHost, context: RequestContext): Promise<void> {
    this.#refuseConflict(host);
    refuseRemoved(host, (await this.#removed(host.id, context))?.record);
  }

  heartbeat(heartbeat: Heartbeat): ReplyOf<typeof heartbeatContract> {
    this.#refuseTooOld(heartbeat.host, heartbeat);
    return this.options.pace.answer(heartbeat, this.#note(heartbeat));
  }

  #note(heartbeat: Heartbeat): ReplyOf<typeof heartbeatContract> {
    const { view, roster, feeds, time } = this.options;
    const { revision } = view;
    const known = view.state.host(heartbeat.host);
    if (known?.state !== 'up' || known.bootId !== heartbeat.bootId) {
      return { revision, registerAgain: true };
    }
    roster.heartbeat(heartbeat, time.monotonicMs());
    const { programmed, digest, faults } = heartbeat;
    feeds.feed(heartbeat.host)?.heartbeat({ revision: programmed, digest }, faults);
    // After a restore, the record may be from before the agent was upgraded.
    const reply = {
      revision,
      protocolVersion: hostProtocolVersion,
      registerAgain:
        known.features?.join() !== heartbeat.features?.join() ||
        known.version !== heartbeat.version ||
        known.protocolVersion !== heartbeat.protocolVersion,
    };
    if (!this.#mayGrantLease(heartbeat)) return reply;
    roster.granted(heartbeat.host, time.monotonicMs());
    return { ...reply, leaseMs: this.options.leaseMs };
  }

  /** Commits all hosts as down in one revision, or none if a record has changed. Returns whether it succeeded. */
  async takeDown(
    hosts: readonly { host: string; reason: string }[],
    countFlaps: (flaps: number, upForMs: number) => number | undefined = flapsAfterDown,
  ): Promise<boolean> {
    const { store, view, time, roster, fence } = this.options;
    const entries = hosts.flatMap(({ host, reason }) => {
      const entry = view.state.host(host);
      return entry === undefined ? [] : [{ entry, reason }];
    });
    const now = time.monotonicMs();
    const compare = [fence(), ...entries.map(({ entry }) => unchanged(entry))];
    const success = entries.map(({ entry, reason }) =>
      putHost({
        ...recordOf(entry),
        state: 'down',
        since: time.wallMs(),
        reason,
        flaps: countFlaps(entry.flaps ?? 0, now - roster.upSince(entry.id)),
      }),
    );
    const { succeeded, revision } = await store.txn({ compare, success });
    if (succeeded) await view.reached(revision, 1_000);
    return succeeded;
  }

  /** Starts or ends draining, and returns the host. A drained host accepts no new endpoints, also after a restart. */
  drain(request: Drain, context: RequestContext): Promise<HostEntry> {
    return this.change(request.host, context, ({ isDraining: _, isTrafficDrained, ...kept }) => {
      if (!request.isDraining) return kept;
      const hasTraffic = request.traffic === true || isTrafficDrained === true;
      return { ...kept, isDraining: true, ...(hasTraffic && { isTrafficDrained: true }) };
    });
  }

  async update(
    { host, change, ifRevisions }: ParsedRequestOf<typeof updateHostContract>,
    context: RequestContext,
  ): Promise<HostEntry> {
    const changed = await this.change(host, context, (record, revision) => {
      demandRevision(revision, ifRevisions);
      return withTrustedLabels(record, change.trustedLabels);
    });
    await this.options.untrusted.exclude(changed, context);
    return changed;
  }

  /** Commits a changed record, and returns the host. */
  change(
    reference: string,
    context: RequestContext,
    changed: (record: HostRecord, revision: number) => HostRecord,
  ): Promise<HostEntry> {
    return this.#mutex.pass(async () => {
      const { store, view, fence } = this.options;
      return withAttempts(maxAttempts, async () => {
        const known = await view.findHost(reference, context.deadline);
        const record = changed(recordOf(known), known.revision);
        const isDone = isSameRecord(record, recordOf(known));
        // Also compared without a change, because this view may be old.
        const compare = [fence(), unchanged(known)];
        const success = isDone ? [] : [putHost(record)];
        const { succeeded, revision } = await store.txn({ compare, success }, { context });
        if (succeeded && isDone) return known;
        if (succeeded) {
          await view.demandReached(revision, context.deadline);
          return view.findHost(known.id, context.deadline);
        }
        await view.refresh(keys.hosts, context.deadline);
        return outdated('Too many concurrent changes of the host: try again');
      });
    });
  }

  /** How long a flapping host that is down will still be refused. */
  heldBackMs(host: HostEntry): number {
    const { sightings, time } = this.options;
    if (host.state !== 'down' || host.flaps === undefined) return 0;
    const seenMs = sightings.forMs(host, time.monotonicMs());
    return Math.max(0, Math.ceil(holdBackMs(host.flaps) - seenMs));
  }

  /**
   * Invariant (P1): grants no lease when another registry may be active, nor for a share from before the host last came up. Such a share
   * may contain endpoints that have been released since.
   */
  #mayGrantLease({ host, programmed, digest }: Heartbeat): boolean {
    const { feeds, isActive } = this.options;
    const isOfNow = feeds.feed(host)?.isKnownState({ revision: programmed, digest }) ?? false;
    return isOfNow && isActive();
  }

  /** Undefined if the compared record was outdated. */
  async #tryRegister(
    registration: Registration,
    context: RequestContext,
  ): Promise<Registered | undefined> {
    const { view, feeds, roster, time } = this.options;
    const feedBefore = feeds.feed(registration.id);
    const known = view.state.host(registration.id);
    this.#refuseConflict(registration);
    this.#refuseFlapping(known);
    // The view can show the host as up before the commit is answered. Its old silence must not take it down again then.
    if (known?.state !== 'up') roster.registered(registration.id, time.monotonicMs());
    // Invariant (P4): the commit proves that this replica is still active, so no agent had a later attach when it sent this request.
    const minRevision = view.revision;
    const revision = await this.#commit(registration, known, context);
    if (revision === undefined) return undefined;
    const reached = await view.reached(revision, context.deadline.remainingMs());
    const entry = view.state.host(registration.id);
    if (!reached || entry === undefined) {
      throw new SkeinError('unavailable', 'Timed out while registering the host');
    }
    roster.registered(entry.id, time.monotonicMs(), known?.state !== 'up');
    const feed = feeds.feed(entry.id);
    if (feed === feedBefore) feed?.resync();
    else feed?.begin();
    return {
      host: recordOf(entry),
      revision: entry.revision,
      minRevision,
      protocolVersion: hostProtocolVersion,
      peers: this.#peersOf(entry),
    };
  }

  /** Returns the revision of the registration, or undefined if the compared record was outdated. */
  async #commit(
    registration: Registration,
    known: HostEntry | undefined,
    context: RequestContext,
  ): Promise<number | undefined> {
    const { store, view, release, time, fence } = this.options;
    const removed = known === undefined ? await this.#removed(registration.id, context) : undefined;
    refuseRemoved(registration, removed?.record);
    refuseDeadBoot(registration, known ?? removed?.record);
    refuseUnconfirmed(registration, known);
    const admission = await this.options.admit?.(registration.id, context);
    const pending = admission?.pending;
    const record = {
      ...registered(registration, known, removed?.record, time.wallMs()),
      ...(await publicPathsOf(store, registration, known)),
      ...placeOf(registration, known, view.state.hosts(), time.wallMs()),
      ...(known && noteMovedDevices(view.state, known, registration, time.wallMs())),
      ...(pending && { trustedLabels: pending.trustedLabels }),
    };
    if (known !== undefined && pending === undefined && isSameRecord(recordOf(known), record)) {
      const confirmed = await store.txn({ compare: [fence(), unchanged(known)] }, { context });
      return confirmed.succeeded ? known.revision : undefined;
    }
    if (known !== undefined && known.bootId !== record.bootId) {
      if (known.state === 'up' || release.containersOf(known.id).length > 0) return undefined;
    }
    const tombstone = keys.removedHost(record.id);
    const compare = [
      fence(),
      known === undefined ? absent(keys.host(record.id)) : unchanged(known),
      ...(known === undefined ? [unchangedKey(tombstone, removed?.revision ?? 0)] : []),
      ...(admission?.compare ?? []),
    ];
    const success = [
      putHost(record),
      ...(pending === undefined ? [] : [pending.put]),
      ...(removed === undefined ? [] : [{ type: 'delete' as const, key: tombstone }]),
    ];
    const { succeeded, revision } = await commitAuthored(store, { compare, success }, { context });
    return succeeded ? revision : undefined;
  }

  async #removed(hostId: string, context: RequestContext): Promise<Tombstone | undefined> {
    const kv = await this.options.store.get(keys.removedHost(hostId), { context });
    return kv === undefined ? undefined : tombstoneOf(kv);
  }

  /**
   * Invariant (P14): another machine takes a worker's place only if that is down, and has reported
   * the end of all its containers. `skein init` checks a manager itself, since the only manager
   * could not be removed to make room for its successor.
   */
  async #refuseCopy(known: HostEntry): Promise<void> {
    const { release, managers } = this.options;
    if (await managers?.has(known.id)) return;
    // A host that shuts down reports all as stopping. Some end only after its agent.
    const mayRun = release
      .containersOf(known.id)
      .some(({ unready }) => unready !== 'stopping' && unready !== 'stopped');
    if (known.state === 'up' || mayRun) throw copyRefusal(known);
  }

  /** The refused request is still a sign of life, so that the host's names are not withdrawn. */
  #refuseTooOld(hostId: string, agent: Pick<Registration, 'bootId' | 'protocolVersion'>): void {
    if (!isTooOld(agent)) return;
    const { view, roster, time } = this.options;
    if (view.state.host(hostId)?.bootId === agent.bootId)
      roster.registered(hostId, time.monotonicMs());
    throw hostTooOld(hostId);
  }

  #refuseFlapping(known: HostEntry | undefined): void {
    const retryInMs = known === undefined ? 0 : this.heldBackMs(known);
    if (known === undefined || retryInMs === 0) return;
    const { id, flaps } = known;
    const message = `Host ${id} is flapping: it went down ${flaps} times recently and is kept down for ${retryInMs} ms`;
    throw new SkeinError('host_held_back', message, { facts: { host: id, flaps, retryInMs } });
  }

  /**
   * Refuses a new boot while another one still sends heartbeats. A rebooted machine sends none with its previous boot id, so this request
   * is an old one, or comes from another machine with the same id. Releasing the endpoints of the running boot would give its addresses
   * away (P1).
   */
  #refuseWhileOtherBootRuns({ id, bootId }: Registration): void {
    const { view, roster, pace, time } = this.options;
    const known = view.state.host(id);
    if (known?.state !== 'up' || known.bootId === bootId) return;
    pace.endQuiet(id);
    const silentForMs = time.monotonicMs() - (roster.silentFrom(id) ?? -Infinity);
    if (silentForMs >= bootAliveMs) return;
    const message = `Host ${id} still sends heartbeats with another boot id: try again when they have stopped`;
    const retryInMs = Math.ceil(bootAliveMs - silentForMs);
    throw new SkeinError('unavailable', message, { facts: { host: id, retryInMs } });
  }

  #refuseConflict(host: NewHost): void {
    const hint =
      'Hosts in one network need addresses of their own. Give this machine another or a second address, and choose it with --address.';
    for (const other of this.options.view.state.hosts()) {
      if (other.id === host.id) continue;
      const field = other.name === host.name ? 'name' : clashes(host, other) ? 'vtep' : undefined;
      if (field === undefined) continue;
      const message = `Host ${other.id} already uses this ${field}`;
      const facts = { host: other.id, [field]: other[field], ...(field === 'vtep' && { hint }) };
      throw new SkeinError('host_conflict', message, { field, facts });
    }
  }

  /** Returns only the peers in the host's own site. It joins the gossip of other sites when the tunnels to them work. */
  #peersOf(host: HostEntry): { host: string; gossip: string }[] {
    const all = this.options.view.state.hosts();
    const others = all.filter((each) => each.id !== host.id && !isIndirect(each, host));
    const up = others.filter(({ state }) => state === 'up');
    return (up.length > 0 ? up : others).map(({ id, gossip }) => ({ host: id, gossip }));
  }
}

export interface Tombstone {
  readonly record: RemovedHostRecord;
  readonly revision: number;
}

export function tombstoneOf({ value, modRevision: revision }: KeyValue): Tombstone {
  return { record: removedHostRecordSchema.parse(JSON.parse(value)), revision };
}
