// Simulates the whole system: managers, address service, registry, agents, gossip, kernels and containers, with a checker for each promise.

import type { RevisionEvents } from '@skein/contracts';
import type { Conversations } from '@skein/messaging';
import type { Store } from '@skein/store-client';
import type { GossipPacket } from '../gossip-member';
import { SimulatedNetwork } from '../network';
import { Place } from '../place';
import type { Random } from '../random';
import { simulate, Simulation, type SimulationResult, type World } from '../simulation';
import type { NoClearFrames } from './checkers/no-clear-frames';
import { SystemCheckers } from './checkers/system-checkers';
import { CommittedHistory } from './committed';
import { Convergence } from './convergence';
import { SystemFaults } from './faults';
import { Host, type PeerFrame } from './host';
import { SimulatedNats } from './simulated-nats';
import { simulatedConversations } from './simulated-transport';
import { ExternalEtcd } from './external-etcd';
import { Managers } from './managers';
import {
  drawSystemConditions,
  type SystemConditions,
  type SystemFaultKind,
  type SystemSimulationOptions,
} from './options';
import { makeNetworks, networks } from './networks';
import { NetworkOwner } from './network-owner';
import { Operator } from './operator';
import type { PlantedSystemFault } from './planted-faults';
import { PolicyOwner } from './policy-owner';
import { Programs } from './programs';
import { RouteCuts } from './route-cuts';
import type { Service } from './service';
import type { SystemRule } from './rules';
import type { StoreCluster } from './store-cluster';
import { Workloads } from './workloads';

interface SystemDetails {
  readonly containers: Readonly<Record<'attached' | 'detached' | 'refused' | 'unknown', number>>;
  /** Answered attaches, and those that listed a host as behind. */
  readonly answers: { readonly all: number; readonly behind: number };
  /** Pairs of containers whose connection was checked. */
  readonly pairs: number;
  /** Checked connections that rules had to refuse. */
  readonly refused: number;
  readonly revisions: number;
  readonly routeCuts: number;
  readonly tunnel: NoClearFrames['counts'];
  readonly repairs: Readonly<Record<string, number>>;
  /** Time from the end of all faults until the system had recovered. */
  readonly convergedMs: number;
}

export type SystemSimulationResult = SimulationResult<SystemFaultKind, SystemRule> & SystemDetails;

export function simulateSystem(
  seed: number,
  options: SystemSimulationOptions = {},
): Promise<SystemSimulationResult> {
  const simulation = new Simulation<SystemRule>(seed, options);
  return simulate(simulation, new SystemWorld(simulation, options));
}

const lookEveryMs = 500;
/** Time limit for creating the first networks. */
const startMs = 30_000;

class SystemWorld implements World<SystemFaultKind, SystemDetails> {
  private readonly planted: PlantedSystemFault | null;
  readonly conditions: SystemConditions;
  readonly committed: CommittedHistory;
  readonly nats: SimulatedNats;
  readonly gossip: SimulatedNetwork<GossipPacket>;
  private readonly overlay: SimulatedNetwork<PeerFrame>;
  readonly store: StoreCluster;
  readonly hosts = new Map<string, Host>();
  private readonly programs: Programs;
  readonly registries: Service[];
  readonly ipams: Service[];
  readonly workloads: Workloads;
  private readonly networkOwner: NetworkOwner;
  private readonly policyOwner: PolicyOwner;
  readonly faults: SystemFaults;
  private readonly checkers: SystemCheckers;
  private readonly kernelConditions = { readMs: 10, changeMs: 1.5, refusal: 0 };
  private readonly gateway: Place;
  private readonly gatewayMessenger: Conversations;
  private readonly gatewayStore: Store;
  private readonly routeCuts: RouteCuts | undefined;
  private convergedMs = 0;

  constructor(
    private readonly simulation: Simulation<SystemRule>,
    options: SystemSimulationOptions,
  ) {
    const { queue, random, violations, ran: onRun } = simulation;
    this.planted = options.planted ?? null;
    this.conditions = drawSystemConditions(random.fork(), options);
    this.committed = new CommittedHistory(() => queue.nowMs);
    const { conditions, committed } = this;
    const fork = (): Random => random.fork();
    const onFailure = (message: string): void => violations.report('assertion', message);
    this.nats = new SimulatedNats(queue, fork(), conditions.network, onFailure);
    this.gossip = new SimulatedNetwork(queue, fork(), conditions.gossip, (to, packet) =>
      this.hosts.get(to)?.receiveGossip(packet),
    );
    this.overlay = new SimulatedNetwork(queue, fork(), conditions.gossip, (to, frame) =>
      this.hosts.get(to)?.receiveFrame(frame),
    );
    const storeWorld = {
      queue,
      random: fork(),
      nats: this.nats,
      onCommit: (revision: RevisionEvents) => this.committedRevision(revision),
    };
    this.store =
      options.store === 'etcd'
        ? new ExternalEtcd(storeWorld)
        : new Managers({
            ...storeWorld,
            conditions: conditions.managers,
            watchCharacters: conditions.watchCharacters,
            onStep: (replica, what) => {
              simulation.hash.addText(replica);
              simulation.hash.addText(what);
            },
            onFailure,
            onRun,
            trace: (line) => simulation.trace(line),
          });
    this.checkers = new SystemCheckers({
      simulation,
      committed,
      hosts: this.hosts,
      restMs: conditions.restMs,
      workloads: () => this.workloads,
    });
    for (let index = 1; index <= conditions.hosts; index += 1) this.addHost(index);
    this.programs = new Programs({
      store: this.store,
      nats: this.nats,
      random: fork(),
      conditions,
      planted: this.planted,
      committed,
      onRun,
      onAttached: (answer) => this.checkers.reachability.attached(answer),
      onCommitted: (commit) => this.checkers.activations.committed(commit),
      onFailure,
    });
    this.registries = ['r1', 'r2'].map((name) => this.programs.registry(name));
    this.ipams = ['i1', 'i2'].map((name) => this.programs.ipam(name));
    this.gateway = new Place('gateway', queue, fork(), onRun);
    this.gateway.start();
    this.gatewayMessenger = simulatedConversations(this.nats, {
      receiver: this.gateway,
      time: this.gateway.time,
    });
    this.gatewayStore = this.programs.storeClient(this.gateway, this.gatewayMessenger);
    this.workloads = this.makeWorkloads();
    const said = (line: string): void => simulation.record(line);
    const owner = { time: this.gateway.time, messenger: this.gatewayMessenger, said, onFailure };
    this.networkOwner = new NetworkOwner({
      ...owner,
      random: fork(),
      encrypts: options.focus === 'encryption',
    });
    const answersEarly = this.planted === 'rules-not-awaited';
    this.policyOwner = new PolicyOwner({
      ...owner,
      random: fork(),
      checker: this.checkers.policies,
      answersEarly,
    });
    this.faults = this.makeFaults();
    this.routeCuts = options.routeCuts && this.makeRouteCuts(options.routeCuts === 'withoutMoves');
  }

  private makeRouteCuts(staysOnServer: boolean): RouteCuts {
    const { simulation, store, registries, ipams, hosts, workloads } = this;
    const services = [...registries, ...ipams].map(({ name }) => name);
    return new RouteCuts({
      nats: this.nats,
      time: this.gateway.time,
      random: simulation.random.fork(),
      services: [...store.members.map(({ id }) => id), ...services, 'gateway'],
      agents: [...hosts.keys()],
      attach: (id) => workloads.attachOne(hosts.get(id) as Host, networks[0]?.id ?? ''),
      onPause: (message) => simulation.violations.report('liveness', message),
      staysOnServer,
    });
  }

  private committedRevision(revision: RevisionEvents): void {
    this.committed.take(revision);
    this.checkers.took(revision);
    this.simulation.record(
      `commit ${revision.revision} ${revision.events.map(({ kv }) => kv.key).join(' ')}`,
    );
  }

  private makeWorkloads(): Workloads {
    const { conditions } = this;
    const { keptWrites } = this.checkers;
    return new Workloads({
      place: this.gateway,
      messenger: this.gatewayMessenger,
      random: this.simulation.random.fork(),
      hosts: [...this.hosts.values()],
      networks: networks.map(({ id }) => id),
      clients: conditions.clients,
      meanThinkMs: conditions.meanThinkMs,
      maxContainers: conditions.maxContainers,
      observer: {
        attached: ({ name, endpointId }, revision) => {
          this.simulation.record(`${name} is attached as ${endpointId} at ${revision}`);
          keptWrites.attachedAt(endpointId ?? '', revision);
        },
        released: ({ name, endpointId }) => {
          this.simulation.record(`${name} is to end`);
          if (endpointId !== null) keptWrites.released(endpointId);
        },
        detached: ({ name, endpointId }, revision, behind) => {
          this.simulation.record(`${name} is detached at ${revision}, behind: ${behind.join(' ')}`);
          if (endpointId !== null) keptWrites.detachedAt(endpointId);
        },
        said: (line) => this.simulation.record(line),
      },
    });
  }

  private makeFaults(): SystemFaults {
    const { simulation, conditions, nats, gossip, store, registries, ipams } = this;
    return new SystemFaults({
      queue: simulation.queue,
      random: this.simulation.random.fork(),
      conditions,
      nats,
      gossip,
      managers: store.members,
      etcd: store instanceof ExternalEtcd ? store.cluster : undefined,
      registries,
      ipams,
      hosts: [...this.hosts.values()],
      kernelConditions: this.kernelConditions,
      trace: (line) => this.simulation.record(line),
      harmed: (host) => this.checkers.harmed(host),
      allEnded: (host) => this.workloads.allEnded(host),
      addSubnet: () => void this.networkOwner.addSubnet(),
      operator: new Operator({
        place: this.gateway,
        messenger: this.gatewayMessenger,
        said: (line) => this.simulation.record(line),
      }),
    });
  }

  private addHost(index: number): void {
    const host = new Host(index, {
      queue: this.simulation.queue,
      random: this.simulation.random.fork(),
      nats: this.nats,
      gossip: this.gossip,
      overlay: this.overlay,
      kernelConditions: this.kernelConditions,
      hosts: this.hosts,
      onRun: this.simulation.ran,
      answersEarly: this.planted === 'early-answer',
      observer: {
        kernelChanged: (changed, change) => {
          if (change !== null) {
            this.simulation.hash.addText(`${changed.id} ${change.object.kind} ${change.action}`);
          }
          this.checkers.kernelChanged(changed, change);
        },
        pushed: (to, push) => {
          this.simulation.record(
            `${to.id} is pushed a ${push.kind} at ${push.revision} by ${push.fencing}`,
          );
          this.checkers.needToKnow.pushed(to, push);
          this.checkers.noClearFrames.pushed(to, push);
        },
        programmed: (by, push, reply) => {
          this.simulation.record(`${by.id} has programmed ${reply.programmed}`);
          // A reply with another revision confirms nothing: it reports what the agent had before.
          if (reply.programmed !== push.revision || reply.digest !== push.digest) return;
          this.checkers.authority.acknowledged(by, reply, this.checkers.mayBeHarmed(by.id));
        },
        repaired: (by, kind, count) => {
          this.simulation.record(`${by.id} repairs ${count} ${kind}`);
          this.checkers.authority.repaired(kind, count);
        },
      },
    });
    this.hosts.set(host.id, host);
  }

  get faultMs(): number {
    return this.conditions.faultMs;
  }

  get network(): SimulatedNats['network'] {
    return this.nats.network;
  }

  async start(): Promise<void> {
    const { simulation, store, ipams, registries, hosts, committed, workloads } = this;
    simulation.trace(JSON.stringify(this.conditions));
    store.start();
    for (const service of [...ipams, ...registries]) service.start();
    for (const host of hosts.values()) host.startAgent();
    const failures: unknown[] = [];
    makeNetworks(this.gatewayStore, this.gateway.time).catch((thrown: unknown) =>
      failures.push(thrown),
    );
    const hasBegun = (): boolean => committed.state.networks().length === networks.length;
    const isDone = (): boolean => failures.length > 0 || hasBegun();
    const isInTime = await simulation.runUntil(isDone, startMs);
    if (failures.length > 0) throw failures[0];
    if (!isInTime && simulation.violations.isClean) throw new Error('the system did not start');
    workloads.start();
    void this.networkOwner.work();
    void this.policyOwner.work();
    void this.routeCuts?.run();
    this.lookForever();
  }

  private lookForever(): void {
    this.simulation.queue.after(lookEveryMs, () => {
      this.checkers.dataPlane.look();
      this.checkers.policies.look();
      for (const host of this.hosts.values()) {
        this.checkers.needToKnow.look(host, this.isCalmFor(host), lookEveryMs);
      }
      this.lookForever();
    });
  }

  /** Whether changes reach this host and its agent can apply them. */
  private isCalmFor(host: Host): boolean {
    if (!this.faults.isOver || !this.store.hasLeader) return false;
    // A flapping host gets no changes until the registry sets it to up again.
    return host.place.isUp && this.committed.state.host(host.id)?.state === 'up';
  }

  async converge(): Promise<void> {
    const { simulation, committed, store, hosts, workloads, faults } = this;
    const startMs = simulation.queue.nowMs;
    simulation.record('faults stop');
    workloads.stop();
    this.networkOwner.stop();
    this.policyOwner.stop();
    this.routeCuts?.stop();
    faults.stop();
    const convergence = new Convergence({
      simulation,
      committed,
      store,
      hosts: [...hosts.values()],
      workloads,
      authority: this.checkers.authority,
      policies: this.checkers.policies,
      networks: networks.map(({ id }) => id),
      wallMs: () => this.gateway.time.wallMs(),
      random: simulation.random.fork(),
    });
    await convergence.run();
    this.convergedMs = simulation.queue.nowMs - startMs;
  }

  details(): SystemDetails {
    const { workloads, committed, convergedMs } = this;
    const { reachability, authority, dataPlane, policies, noClearFrames } = this.checkers;
    return {
      containers: workloads.counts,
      answers: { all: reachability.answered, behind: reachability.behind },
      pairs: dataPlane.pairsSeen,
      refused: policies.refused,
      revisions: committed.revision,
      routeCuts: this.routeCuts?.count ?? 0,
      tunnel: noClearFrames.counts,
      repairs: authority.repairs,
      convergedMs: Math.round(convergedMs),
    };
  }
}
