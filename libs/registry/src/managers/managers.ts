// Keeps the list of managers, tells it to the agents, and changes the members of consensus to match. Only the active registry writes the
// list, so it reads it once. The states are in the store, and another registry continues from them.

import { Mutex, unchanged } from '@skein/basics';
import {
  changeMembersContract,
  clusterStatusContract,
  hostIdentityRecordSchema,
  keys,
  managersRecordSchema,
  maxManagers,
  SkeinError,
  transferLeadershipContract,
  type changeRoleContract,
  type followManagersContract,
  type HostIdentityRecord,
  type Layout,
  type listManagersContract,
  type ManagerAddress,
  type ManagerEntry,
  type ManagerList,
  type ManagerView,
  type Operation,
  type ParsedRequestOf,
  type ReplyOf,
  type Rollout,
  type RolloutView,
  type setLayoutContract,
} from '@skein/contracts';
import type { Messenger, RequestContext } from '@skein/messaging';
import type { Needs } from '../needs';
import type { HostEntry } from '../state/entries';
import { hasQuorumWithout, nextStep, votersOf, type Consensus, type Step } from './next-step';
import { PeriodicTask } from '../periodic-task';

export interface ManagersOptions extends Needs<'store' | 'view' | 'fence' | 'time' | 'logger'> {
  /** Undefined with an external etcd. */
  readonly consensus: Pick<Messenger, 'request'> | undefined;
}

type Report = ParsedRequestOf<typeof followManagersContract>;

const stepEveryMs = 200;
/** A demotion waits no longer for agents that are up but do not answer. */
const moveWithinMs = 10_000;
/** After its join, for a host whose token allows managers. */
const promotionWithinMs = 3_600_000;

/** Each host gets the list. One entry is enough to make `doctor` ask for new secrets. */
const maxRemoved = 32;

const isStaying = ({ state }: ManagerEntry): boolean => state === 'joining' || state === 'active';

const addressOf = ({ publicAddress, vtep }: HostEntry): string => publicAddress ?? vtep;

export class Managers extends PeriodicTask {
  readonly #mutex = new Mutex();
  readonly #reports = new Map<string, Report>();
  readonly #waitsFor = new Map<string, string>();
  /** Undefined until it is read, and after a write with an unknown outcome. */
  #list: ManagerList | undefined;
  #changedAtMs: number;
  /** False until the list has been compared with consensus once. */
  #isChecked = false;
  #isSettled = false;

  constructor(private readonly options: ManagersOptions) {
    super(options.time, stepEveryMs, () => this.step());
    this.#changedAtMs = options.time.monotonicMs();
  }

  /** Whether the host must ask for the list. Each heartbeat needs it. */
  isNewFor(host: string): boolean {
    return this.revision > 0 && this.#reports.get(host)?.known !== this.revision;
  }

  /** Of the list. 0 if the cluster has none. */
  get revision(): number {
    return this.#list?.revision ?? 0;
  }

  /** Undefined until the list has been read. */
  isListed(host: string): boolean | undefined {
    return this.#list?.managers.some(({ id, state }) => id === host && state !== 'joining');
  }

  /** Its agent may have restarted, or be that of another machine with this id. */
  registers(host: string): void {
    this.#reports.delete(host);
  }

  async follow(report: Report): Promise<ManagerList> {
    const host = this.options.view.state.host(report.host);
    if (report.wantsPromotion === true && host !== undefined) {
      await this.#mutex.pass(() => this.#promote(host, 'token'));
    }
    const { address, otherAddresses } = report.upkeep ?? {};
    if (address !== undefined)
      await this.#mutex.pass(() => this.#move({ id: report.host, address, otherAddresses }));
    const list = this.#list ?? (await this.#mutex.pass(() => this.#read()));
    // A host that has left deletes its copy of the store, so a restored list must be checked first.
    if (!this.#isChecked && list.managers.some(({ state }) => state === 'left')) {
      throw new SkeinError('unavailable', 'The list of managers is being checked');
    }
    this.#reports.set(report.host, report);
    return list;
  }

  async list(): Promise<ReplyOf<typeof listManagersContract>> {
    const { managers, revision, rollout, removed } =
      this.#list ?? (await this.#mutex.pass(() => this.#read()));
    const viewOf = ({ id, address, otherAddresses, state }: ManagerEntry): ManagerView => ({
      id,
      address,
      otherAddresses,
      state,
      layout: this.#reports.get(id)?.upkeep?.layout,
      isCurrent: this.#isCurrent(id),
      isUp: this.options.view.state.host(id)?.state === 'up',
      waitsFor: this.#waitsFor.get(id),
      fault: this.#upkeepOf(id)?.fault,
      faultCode: this.#upkeepOf(id)?.faultCode,
      hasRootKeys: this.#reports.get(id)?.upkeep?.hasRootKeys,
      backupAt: this.#reports.get(id)?.upkeep?.backupAt,
    });
    const ofSecrets = rollout && { rollout: { ...rollout, behind: this.#behind(rollout) } };
    const ofRemoved = removed && { removed: removed.map(({ publicKey: _, ...shown }) => shown) };
    return { managers: managers.map(viewOf), revision, ...ofSecrets, ...ofRemoved };
  }

  rollOut(rollout: Rollout): Promise<void> {
    return this.#mutex.pass(async () => {
      const managers = await this.#readManaged();
      const { rollout: before, removed = [] } = await this.#read();
      const hasEnded = before?.isFinished === false && rollout.isFinished;
      // A generation is the time at which its secrets were made. Later removals still count.
      const left = removed.filter(({ removedAt }) => !hasEnded || removedAt >= rollout.generation);
      await this.#write(managers, [], { rollout, removed: left.length > 0 ? left : undefined });
    });
  }

  #behind({ generation }: Rollout): RolloutView['behind'] {
    return this.options.view.state.hosts().flatMap(({ id }) => {
      const upkeep = this.#upkeepOf(id);
      if (upkeep?.isDone !== true) return { id, fault: upkeep?.fault };
      if (upkeep.generation === undefined) return { id, fault: 'it sets SKEIN_GOSSIP_KEYS_FILE' };
      return upkeep.generation < generation ? { id, fault: 'it has not got the new secrets' } : [];
    });
  }

  async record(first: readonly ManagerAddress[], layout?: Layout) {
    await this.#mutex.pass(async () => {
      if ((await this.#read()).revision > 0) return;
      await this.#write(first.map((manager) => ({ ...manager, state: 'active', layout })));
    });
    return this.list();
  }

  async changeRole(request: ParsedRequestOf<typeof changeRoleContract>, context: RequestContext) {
    const host = await this.options.view.findHost(request.host, context.deadline);
    await this.#mutex.pass(() =>
      request.role === 'manager' ? this.#promote(host, 'admin') : this.#demote(host.id),
    );
    return { ...(await this.list()), host: host.id };
  }

  /** The manager's upkeep then restarts its services. The caller waits for that before it changes the next one. */
  async setLayout(request: ParsedRequestOf<typeof setLayoutContract>, context: RequestContext) {
    const { id, state } = await this.options.view.findHost(request.host, context.deadline);
    const { layout } = request;
    await this.#mutex.pass(async () => {
      const managers = await this.#readManaged();
      const entry = managers.find((each) => each.id === id);
      const facts = { host: id };
      if (entry === undefined)
        throw new SkeinError('invalid_configuration', `Host ${id} is not a manager`, { facts });
      if (state !== 'up') throw new SkeinError('host_not_up', `Host ${id} is down`, { facts });
      if (entry.state !== 'active')
        throw new SkeinError('change_in_progress', `Host ${id} is being promoted or demoted`);
      await this.#write(managers.map((each) => (each === entry ? { ...each, layout } : each)));
    });
    return this.list();
  }

  /** For a host that wants to leave the cluster. */
  async demandWorker(id: string): Promise<void> {
    if (!(await this.has(id))) return;
    const facts = { hint: `First run: skein host demote ${id}` };
    throw new SkeinError('host_in_use', `Host ${id} is a manager`, { facts });
  }

  async has(id: string): Promise<boolean> {
    return (await this.list()).managers.some((manager) => manager.id === id);
  }

  /**
   * Takes a host that is lost for good out of consensus and the list. Does nothing for a worker.
   * Returns whether the host has the secrets of the cluster.
   */
  forget(id: string): Promise<boolean> {
    return this.#mutex.pass(async () => {
      const { managers, removed = [] } = await this.#read();
      const publicKey = (await this.#identity(id))?.publicKey;
      // An earlier attempt to remove the host may have got this far.
      if (!managers.some((each) => each.id === id))
        return removed.some((each) => each.id === id && each.publicKey === publicKey);
      const consensus = await this.#demandSpare(id);
      if (consensus?.leaderId === id) await this.#take(id, { kind: 'transfer' });
      await this.#take(id, { kind: 'member', action: 'remove' });
      const entry = { id, publicKey, removedAt: this.options.time.wallMs() };
      const others = managers.filter((each) => each.id !== id);
      await this.#write(others, [], { removed: [...removed, entry].slice(-maxRemoved) });
      this.#reports.delete(id);
      return true;
    });
  }

  /** Takes one step for each manager. Never rejects. */
  async step(): Promise<void> {
    if (this.#isSettled) return;
    await this.#mutex
      .pass(() => this.#stepAll())
      .catch((thrown: unknown) => {
        this.options.logger.failed('check the managers', { error: String(thrown) });
      });
  }

  async #stepAll(): Promise<void> {
    const { view, logger } = this.options;
    const { managers, revision } = await this.#read();
    const consensus = revision === 0 ? undefined : await this.#consensus();
    // After a restore, or `skein cluster add`.
    const unlisted = votersOf(consensus)
      .filter(({ id }) => !managers.some((each) => each.id === id))
      .flatMap(({ id }) => view.state.host(id) ?? [])
      .map((host): ManagerEntry => ({ id: host.id, address: addressOf(host), state: 'active' }));
    if (unlisted.length > 0) return this.#write([...managers, ...unlisted]);
    const haveAgentsMoved = this.#haveAgentsMoved();
    const [first, second] = managers.filter(({ state }) => state === 'active');
    const isCombined =
      first?.layout === 'combined' && second === undefined && !this.#isCurrent(first.id);
    const combinedManager = isCombined ? first.id : undefined;
    const steps = managers.flatMap((entry) => {
      const isCurrent = this.#isCurrent(entry.id);
      const step = nextStep(entry, consensus, { isCurrent, haveAgentsMoved, combinedManager });
      return step === undefined ? [] : { id: entry.id, step };
    });
    this.#waitsFor.clear();
    for (const { id, step } of steps) if (step.kind === 'wait') this.#waitsFor.set(id, step.reason);
    this.#isSettled = steps.length === 0;
    // Each step changes what the others were decided from.
    for (const { id, step } of steps.filter((each) => each.step.kind !== 'wait')) {
      try {
        await this.#take(id, step);
        // After a recovery. A new revision of the list starts the host's upkeep, which sets its old data aside.
        const isBack = managers.some((each) => each.id === id && each.state === 'active');
        if (isBack && step.kind === 'member' && step.action === 'add') await this.#write(managers);
        return logger.info({ manager: id, ...step }, 'managers changed');
      } catch (thrown) {
        const { code, message } = SkeinError.from(thrown);
        this.#waitsFor.set(id, code === 'learner_behind' ? 'its copy of the store' : message);
        if (code !== 'learner_behind') throw thrown;
      }
    }
    this.#isChecked = true;
  }

  async #take(id: string, step: Step): Promise<void> {
    const { consensus } = this.options;
    if (step.kind === 'transfer') await consensus?.request(transferLeadershipContract, {});
    else if (step.kind === 'member') {
      await consensus?.request(changeMembersContract, { id, action: step.action });
    } else if (step.kind === 'state') {
      const { state } = step;
      const { managers } = await this.#read();
      await this.#write(
        managers.flatMap((each) =>
          each.id !== id ? each : state === 'gone' ? [] : { ...each, state },
        ),
      );
    }
  }

  /** Only for the key that was promoted: a worker's token for this id must not redirect the cluster. */
  async #move(moved: ManagerAddress): Promise<void> {
    const { id, address, otherAddresses } = moved;
    const { managers } = await this.#read();
    const entry = managers.find((each) => each.id === id);
    if (entry?.publicKey === undefined) return;
    if (entry.address === address && entry.otherAddresses?.join() === otherAddresses?.join())
      return;
    if ((await this.#identity(id))?.publicKey !== entry.publicKey) return;
    await this.#write(managers.map((known) => (known === entry ? { ...known, ...moved } : known)));
    this.options.logger.info({ manager: id, address }, 'a manager has moved');
  }

  async #identity(id: string): Promise<HostIdentityRecord | undefined> {
    const kv = await this.options.store.get(keys.hostIdentity(id));
    return kv && hostIdentityRecordSchema.parse(JSON.parse(kv.value));
  }

  /** Promoting a manager again makes it fetch the secrets again. */
  async #promote(host: HostEntry, by: 'admin' | 'token'): Promise<void> {
    const { id, state } = host;
    const address = addressOf(host);
    const { view, time } = this.options;
    const key = keys.hostIdentity(id);
    const identity = await this.#identity(id);
    const isAllowed =
      identity?.manager === true && time.wallMs() < identity.joined.at + promotionWithinMs;
    if (by === 'token' && !isAllowed) return;
    const managers = await this.#readManaged();
    const entry = managers.find((each) => each.id === id);
    const facts = { host: id };
    if (identity === undefined) {
      throw new SkeinError('host_not_joined', `Host ${id} has not joined with a key`, { facts });
    }
    if (state !== 'up') throw new SkeinError('host_not_up', `Host ${id} is down`, { facts });
    if (entry !== undefined && !isStaying(entry)) {
      throw new SkeinError('change_in_progress', `Host ${id} is still being demoted`, { facts });
    }
    if (entry === undefined && managers.length >= maxManagers) {
      throw new SkeinError('limit_reached', `A cluster can have ${maxManagers} managers at most`);
    }
    // The list may have a manager's name in place of its address.
    const twin = managers
      .flatMap((each) => view.state.host(each.id) ?? [])
      .find((each) => each.id !== id && addressOf(each) === address);
    if (entry === undefined && twin !== undefined) {
      const message = `Host ${id} is behind the same NAT as manager ${twin.id}: each manager needs a public address of its own`;
      throw new SkeinError('invalid_configuration', message, { facts });
    }
    // The right of its token is spent, so that a demoted host can't promote itself.
    const { manager: _, ...spent } = identity;
    const layout = managers.find((each) => each.state === 'active')?.layout;
    const promoted: ManagerEntry = {
      ...(entry ?? { id, address, state: 'joining', layout }),
      publicKey: identity.publicKey,
    };
    await this.#write(
      entry === undefined
        ? [...managers, promoted]
        : managers.map((each) => (each === entry ? promoted : each)),
      identity.manager === true ? [{ type: 'put', key, value: JSON.stringify(spent) }] : [],
    );
  }

  async #demote(id: string): Promise<void> {
    const entry = (await this.#readManaged()).find((each) => each.id === id);
    if (entry === undefined || !isStaying(entry)) return;
    await this.#demandSpare(id);
    await this.#take(id, { kind: 'state', state: 'leaving' });
  }

  /** Throws unless the cluster works without this manager. */
  async #demandSpare(id: string): Promise<Consensus> {
    const { managers } = await this.#read();
    const others = managers.filter((each) => each.id !== id && each.state === 'active');
    if (!others.some((other) => this.options.view.state.host(other.id)?.state === 'up')) {
      const only = others.length === 0 ? 'the only manager' : 'the only manager that is up';
      const facts = { hint: 'First promote another host: skein host promote HOST' };
      throw new SkeinError('invalid_configuration', `Host ${id} is ${only}`, { facts });
    }
    const consensus = await this.#consensus();
    if (hasQuorumWithout(consensus, id)) return consensus;
    throw new SkeinError('invalid_configuration', `Without ${id}, the managers have no quorum`, {
      facts: { hint: 'First start or remove those that are down: skein cluster status' },
    });
  }

  #isCurrent(id: string): boolean {
    return this.#upkeepOf(id)?.isDone === true;
  }

  /** Only for the current list. */
  #upkeepOf(id: string): Report['upkeep'] {
    const upkeep = this.#reports.get(id)?.upkeep;
    return upkeep?.revision === this.#list?.revision ? upkeep : undefined;
  }

  #haveAgentsMoved(): boolean {
    const { view, time } = this.options;
    if (time.monotonicMs() - this.#changedAtMs >= moveWithinMs) return true;
    return view.state.hosts().every(({ id, state }) => state !== 'up' || !this.isNewFor(id));
  }

  async #consensus(): Promise<Consensus> {
    return this.options.consensus?.request(clusterStatusContract, {});
  }

  async #readManaged(): Promise<ManagerEntry[]> {
    const { managers, revision } = await this.#read();
    if (revision > 0) return managers;
    throw new SkeinError('joining_disabled', 'The managers of this cluster were set up by hand', {
      facts: {
        hint: "First run 'skein cluster adopt FOLDER' on one of them, with the folder that has keys.json.",
      },
    });
  }

  async #read(): Promise<ManagerList> {
    if (this.#list !== undefined) return this.#list;
    const kv = await this.options.store.get(keys.managers);
    const record = kv ? managersRecordSchema.parse(JSON.parse(kv.value)) : { managers: [] };
    return (this.#list = { ...record, revision: kv?.modRevision ?? 0 });
  }

  async #write(
    managers: ManagerEntry[],
    further: Operation[] = [],
    ofSecrets: Pick<ManagerList, 'rollout' | 'removed'> = {},
  ): Promise<void> {
    const { store, fence, time } = this.options;
    const key = keys.managers;
    const before = await this.#read();
    const record = { managers, rollout: before.rollout, removed: before.removed, ...ofSecrets };
    this.#list = undefined;
    this.#isSettled = false;
    const { succeeded, revision } = await store.txn({
      compare: [fence(), unchanged(key, before.revision)],
      success: [{ type: 'put', key, value: JSON.stringify(record) }, ...further],
    });
    if (!succeeded) throw new SkeinError('unavailable', 'The list of managers has just changed');
    this.#list = { ...record, revision };
    this.#changedAtMs = time.monotonicMs();
  }
}
