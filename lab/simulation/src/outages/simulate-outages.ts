// Simulates hosts that go on without managers (P12): the processes of `system`, with container runtimes that start their containers again,
// and long outages in which the other faults happen.

import { auditFindings, auditStateOf } from '@skein/audit';
import { addSubnetContract, keys, stateRoot, type RevisionEvents } from '@skein/contracts';
import { cniIdStart } from '@skein/share';
import type { GossipPacket } from '../gossip-member';
import { SimulatedNetwork } from '../network';
import { Place } from '../place';
import {
  simulate,
  Simulation,
  type SimulationResult,
  type TraceOptions,
  type World,
} from '../simulation';
import { DataPlane } from '../system/checkers/data-plane';
import { NeedToKnow } from '../system/checkers/need-to-know';
import { NoClearFrames } from '../system/checkers/no-clear-frames';
import { OneHolder } from '../system/checkers/one-holder';
import { Policies } from '../system/checkers/policies';
import { CommittedHistory } from '../system/committed';
import { Host, type PeerFrame } from '../system/host';
import { Managers } from '../system/managers';
import { makeNetworks, networks, smallNetwork } from '../system/networks';
import { drawSystemConditions } from '../system/options';
import { PolicyOwner } from '../system/policy-owner';
import { Programs } from '../system/programs';
import type { SystemRule } from '../system/rules';
import type { Service } from '../system/service';
import { SimulatedNats } from '../system/simulated-nats';
import { simulatedConversations } from '../system/simulated-transport';
import { NetworkOwner } from '../system/network-owner';
import { KeepsRunning } from './keeps-running';
import {
  OutageFaults,
  outageFaultKinds,
  type OutageFaultKind,
  type OutageWorld,
} from './outage-faults';
import { Runtime, type Container } from './runtime';

export interface OutageOptions extends TraceOptions {
  /** Simulated time with faults. Default: 90 s. */
  readonly faultMs?: number;
  /** Default: drawn. */
  readonly faultKinds?: readonly OutageFaultKind[];
}

type Details = KeepsRunning['counts'] & { readonly refused: number };
export type OutageResult = SimulationResult<OutageFaultKind, SystemRule> & Details;

export function simulateOutages(seed: number, options: OutageOptions = {}): Promise<OutageResult> {
  const simulation = new Simulation<SystemRule>(seed, options);
  return simulate(simulation, new Outages(simulation, options));
}

const lookEveryMs = 500;
/** Containers are created with a manager first. */
const warmUpMs = 8_000;
const settleMs = 120_000;
/** For a change of a container to reach the other hosts, also in a network that loses messages. */
const spreadMs = 5_000;
/** The third network is fenced, and starts no container without a manager. */
const used = networks.filter(({ onHostLoss }) => onHostLoss === 'keep').map(({ id }) => id);

class Outages implements World<OutageFaultKind, Details> {
  readonly faultMs: number;
  readonly faults: OutageFaults;
  private readonly committed: CommittedHistory;
  private readonly nats: SimulatedNats;
  private readonly store: Managers;
  private readonly services: Service[];
  private readonly operator: OutageWorld['operator'];
  private readonly owners: readonly (NetworkOwner | PolicyOwner)[];
  private readonly hosts = new Map<string, Host>();
  private readonly runtimes = new Map<Host, Runtime>();
  /** The promises hold for these. The others act on a state that an operator has taken back, until a manager tells them. */
  private readonly informed = new Map<string, Host>();
  /** Those of them that have had a share since the last restore. */
  private readonly current = new Map<string, Host>();
  private restoredAt = 0;
  /** A restore has changed a network's encryption at once. That interrupts its traffic until all hosts have followed. */
  private skipsStages = false;
  private readonly keepsRunning: KeepsRunning;
  private readonly oneHolder: OneHolder;
  private readonly dataPlane: DataPlane;
  private readonly noClearFrames: NoClearFrames;
  private readonly needToKnow: NeedToKnow;
  private readonly policies: Policies;

  constructor(
    private readonly simulation: Simulation<SystemRule>,
    options: OutageOptions,
  ) {
    const { queue, random, violations, ran: onRun } = simulation;
    const drawn = drawSystemConditions(random.fork(), {});
    const conditions = { ...drawn, hosts: random.between(3, 4) };
    const nowMs = (): number => queue.nowMs;
    const trace = (line: string): void => simulation.record(line);
    const onFailure = (message: string): void => violations.report('assertion', message);
    const committed = (this.committed = new CommittedHistory(nowMs));
    const nats = (this.nats = new SimulatedNats(
      queue,
      random.fork(),
      conditions.network,
      onFailure,
    ));
    const { informed } = this;
    this.faultMs = options.faultMs ?? 90_000;
    this.store = new Managers({
      ...conditions,
      queue,
      nats,
      onRun,
      onFailure,
      random: random.fork(),
      conditions: conditions.managers,
      onCommit: (revision) => this.took(revision),
      onStep: () => undefined,
      trace: () => undefined,
    });
    const ignored = { onAttached: () => undefined, onCommitted: () => undefined, planted: null };
    const { store } = this;
    const programs = new Programs({
      ...ignored,
      store,
      nats,
      conditions,
      committed,
      onRun,
      onFailure,
      random: random.fork(),
    });
    this.services = [programs.registry('r1'), programs.ipam('i1')];
    const place = new Place('gateway', queue, random.fork(), onRun);
    place.start();
    const messenger = simulatedConversations(nats, { receiver: place, time: place.time });
    this.operator = { place, messenger, store: programs.storeClient(place, messenger) };

    const containers = (): Container[] =>
      [...this.runtimes.values()].flatMap((each) => each.containers);
    const runningIn = (sandbox: string): Container | undefined =>
      containers().find(({ run }) => run?.sandbox === sandbox && run.state === 'running');
    this.keepsRunning = new KeepsRunning({ violations, committed, informed, containers, nowMs });
    this.oneHolder = new OneHolder(violations, committed, () => informed.values());
    this.noClearFrames = new NoClearFrames(violations, committed, this.current);
    this.needToKnow = new NeedToKnow(violations, committed);
    this.dataPlane = new DataPlane(
      violations,
      informed,
      (sandbox) => !!runningIn(sandbox),
      () => false,
    );
    this.policies = new Policies(
      violations,
      committed,
      this.current,
      () => false,
      ({ sandbox }) => {
        const { name: id = '', networkId, service, tier = '' } = runningIn(sandbox) ?? {};
        return networkId === undefined ? undefined : { id, networkId, service, labels: { tier } };
      },
    );

    const gossip = new SimulatedNetwork<GossipPacket>(
      queue,
      random.fork(),
      conditions.gossip,
      (to, packet) => this.hosts.get(to)?.receiveGossip(packet),
    );
    const overlay = new SimulatedNetwork<PeerFrame>(
      queue,
      random.fork(),
      conditions.gossip,
      (to, frame) => this.hosts.get(to)?.receiveFrame(frame),
    );
    for (let index = 1; index <= conditions.hosts; index += 1)
      this.addHost(index, { gossip, overlay });
    const owner = { time: place.time, messenger, said: trace, onFailure };
    this.owners = [
      new NetworkOwner({ ...owner, random: random.fork(), encrypts: random.chance(0.5) }),
      new PolicyOwner({
        ...owner,
        random: random.fork(),
        checker: this.policies,
        answersEarly: false,
      }),
    ];
    const faultKinds = options.faultKinds ?? [
      'managersOff',
      ...outageFaultKinds.filter(() => random.chance(0.5)),
    ];
    this.faults = new OutageFaults({
      queue,
      nats,
      overlay,
      store,
      committed,
      trace,
      random: random.fork(),
      conditions: { faultKinds, meanFaultGapMs: random.pick([4_000, 8_000]), meanFaultMs: 3_000 },
      services: this.services,
      runtimes: this.runtimes,
      operator: this.operator,
      disturbed: (host, forMs) => this.keepsRunning.disturbed(host, forMs),
      turnedOff: (host) => {
        this.keepsRunning.cut(host, place.time.monotonicMs());
        this.dataPlane.harmed(host.id);
      },
      misinformed: (host) => this.misinformed(host),
    });
  }

  get network(): SimulatedNats['network'] {
    return this.nats.network;
  }

  private addHost(
    index: number,
    links: Pick<ConstructorParameters<typeof Host>[1], 'gossip' | 'overlay'>,
  ): void {
    const { simulation, keepsRunning } = this;
    const { queue, random, ran: onRun } = simulation;
    const host: Host = new Host(index, {
      ...links,
      queue,
      onRun,
      random: random.fork(),
      nats: this.nats,
      hosts: this.hosts,
      kernelConditions: { readMs: 10, changeMs: 1.5, refusal: 0 },
      answersEarly: false,
      observer: {
        kernelChanged: (_, change) => {
          if (!this.informed.has(host.id)) return;
          this.oneHolder.kernelChanged(host, change);
          if (this.current.has(host.id)) this.noClearFrames.look(host);
        },
        pushed: (_, push) => this.needToKnow.pushed(host, push),
        programmed: (_, push, reply) => {
          simulation.record(`${host.id} has programmed ${reply.programmed}`);
          if (reply.programmed !== push.revision) return;
          this.informed.set(host.id, host);
          if (push.revision >= this.restoredAt) this.current.set(host.id, host);
        },
        repaired: () => undefined,
        refused: (request, { code, message }) => {
          const { endpointId } = request as { endpointId?: string };
          if (endpointId !== undefined)
            simulation.record(`a request about ${endpointId} is refused: ${code}, ${message}`);
          if (code === 'pool_exhausted') keepsRunning.lacksService(endpointId);
        },
        restored: () => runtime.describeAgain(),
        askedToRelease: () => keepsRunning.excuse(host),
      },
    });
    const runtime: Runtime = new Runtime({
      host,
      networks: used,
      time: this.operator.place.time,
      random: random.fork(),
      meanThinkMs: random.pick([2_000, 10_000]),
      observer: {
        started: (container, isGuess) => {
          simulation.record(`${container.run?.id} runs with ${container.run?.addresses}`);
          keepsRunning.started(container, isGuess);
        },
        refused: (container, error) => {
          simulation.record(`${container.name} is refused: ${error.code}`);
          keepsRunning.refused(container, error);
        },
        changed: () => keepsRunning.changed(host, spreadMs),
        said: (line) => simulation.record(line),
      },
    });
    this.hosts.set(host.id, host);
    for (const hosts of [this.informed, this.current]) hosts.set(host.id, host);
    this.runtimes.set(host, runtime);
  }

  private misinformed(host: Host): void {
    for (const hosts of [this.informed, this.current]) hosts.delete(host.id);
    this.keepsRunning.excuse(host);
    this.dataPlane.harmed(host.id);
    this.policies.harmed(host.id);
  }

  private took(revision: RevisionEvents): void {
    const { events } = revision;
    const encryption = (): string =>
      this.committed.state
        .networks()
        .map((each) => `${each.encrypted} ${each.encryptionStage}`)
        .join();
    const encryptionBefore = encryption();
    this.committed.take(revision);
    this.simulation.record(
      `commit ${revision.revision} ${events.map(({ kv, type }) => `${type} ${kv.key}`).join(', ')}`,
    );
    // A restore takes changes back, and the hosts learn of that only when all have reported.
    if (events.some(({ kv }) => kv.key === keys.restored)) {
      this.restoredAt = revision.revision;
      this.current.clear();
      this.skipsStages ||= encryption() !== encryptionBefore;
      for (const host of this.hosts.values()) {
        this.keepsRunning.disturbed(host, 0);
        this.policies.harmed(host.id);
      }
    }
    this.noClearFrames.took();
    this.policies.took(revision);
  }

  async start(): Promise<void> {
    const { simulation, committed, operator } = this;
    const fail = (thrown: unknown): void =>
      simulation.violations.report(
        'assertion',
        thrown instanceof Error ? `${thrown.stack}` : String(thrown),
      );
    this.store.start();
    for (const service of this.services) service.start();
    for (const host of this.hosts.values()) host.startAgent();
    makeNetworks(operator.store, operator.place.time).catch(fail);
    const hasBegun = (): boolean => committed.state.networks().length === networks.length;
    if (!(await simulation.runUntil(hasBegun, settleMs)))
      throw new Error('the system did not start');
    for (const part of [...this.runtimes.values(), ...this.owners]) part.work().catch(fail);
    this.lookForever();
    await simulation.runFor(warmUpMs);
  }

  private lookForever(): void {
    this.simulation.queue.after(lookEveryMs, () => {
      if (this.skipsStages) for (const id of this.hosts.keys()) this.dataPlane.harmed(id);
      this.skipsStages &&= this.current.size < this.informed.size;
      for (const checker of [this.keepsRunning, this.dataPlane, this.policies]) checker.look();
      this.lookForever();
    });
  }

  async converge(): Promise<void> {
    const { simulation } = this;
    simulation.record('faults stop');
    for (const owner of this.owners) owner.stop();
    for (const runtime of this.runtimes.values()) runtime.isBusy = false;
    this.faults.stop();
    const endMs = simulation.queue.nowMs + settleMs;
    let wrong: string[];
    do {
      await simulation.runFor(2_000);
      wrong = this.differences();
      if (wrong.length > 0) this.makeRoom();
    } while (wrong.length > 0 && simulation.violations.isClean && simulation.queue.nowMs < endMs);
    if (wrong.length > 0 && simulation.violations.isClean)
      simulation.violations.report(
        'liveness',
        `a manager is back, but ${wrong.slice(0, 6).join('; ')}`,
      );
  }

  /** Services get no address in a full network. The operator then adds a subnet, and the runtimes report the refused names again. */
  private makeRoom(): void {
    const { state } = this.committed;
    const { network, addresses } = smallNetwork;
    const services = state.services().flatMap(({ record }) => record ?? []);
    const holders = [...state.endpoints(), ...state.allKept(), ...services].filter(
      (each) => each.networkId === network && each.addresses?.length === 1,
    );
    if (holders.length === addresses) {
      const request = { network, subnet: { cidr: '10.2.3.0/26' } };
      // A request that fails is repeated in the next round.
      this.operator.messenger.request(addSubnetContract, request).catch(() => undefined);
    }
    for (const runtime of this.runtimes.values())
      runtime.describeAgain(({ id }) => this.keepsRunning.withoutService.has(id));
  }

  /** Between the store, the hosts and their containers. */
  private differences(): string[] {
    const { state } = this.committed;
    const wrong: string[] = [];
    for (const [host, { containers }] of this.runtimes) {
      const isOwn = (each: { host: string; id: string }): boolean =>
        each.host === host.id && each.id.startsWith(cniIdStart);
      const running = containers.flatMap(({ run }) => (run?.state === 'running' ? run.id : []));
      const attached = [...state.endpoints()].filter(isOwn).map(({ id }) => id);
      if (running.sort().join() !== attached.sort().join())
        wrong.push(`${host.id} runs [${running}], and the store has [${attached}]`);
      const kept = [...state.allKept()].filter(isOwn);
      if (kept.length > containers.length - running.length)
        wrong.push(`${host.id} keeps ${kept.length} endpoints`);
      const { current } = host.agent ?? {};
      const programmed = current?.share.endpoints.map(({ id, mac }) => `${id} ${mac}`).sort();
      const shared = state
        .shareOf(host.id)
        .endpoints.flatMap(({ id, mac, isKept }) => (isKept ? [] : `${id} ${mac}`));
      if (programmed?.join() !== shared.sort().join())
        wrong.push(`${host.id} has programmed [${programmed}]`);
    }
    const { kvs, revision } = this.store.read(stateRoot);
    const limits = { now: this.operator.place.time.wallMs(), graceMs: 0 };
    const findings = auditFindings(auditStateOf([...kvs], revision), limits);
    return [...wrong, ...findings.map(({ message }) => message), ...this.policies.differences()];
  }

  details(): Details {
    return { ...this.keepsRunning.counts, refused: this.policies.refused };
  }
}
