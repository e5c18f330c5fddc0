// A simulated cluster whose hosts run Docker, with its checkers. Random and scripted runs share it.

import { auditFindings, auditStateOf } from '@skein/audit';
import { stateRoot, type RevisionEvents } from '@skein/contracts';
import type { Conversations } from '@skein/messaging';
import type { Store } from '@skein/store-client';
import type { GossipPacket } from '../gossip-member';
import { SimulatedNetwork } from '../network';
import { Place } from '../place';
import type { Simulation } from '../simulation';
import { CommittedHistory } from '../system/committed';
import type { PeerFrame } from '../system/host';
import { Managers } from '../system/managers';
import { makeNetworks, networks } from '../system/networks';
import type { SystemConditions } from '../system/options';
import { Programs } from '../system/programs';
import type { SystemRule } from '../system/rules';
import type { Service } from '../system/service';
import { natsName, SimulatedNats } from '../system/simulated-nats';
import { simulatedConversations } from '../system/simulated-transport';
import { OutageCheckers } from './checkers/outage-checkers';
import { addressesOf } from './docker/container';
import { DockerHost } from './docker/docker-host';
import type { EngineOptions } from './docker/engine';

export interface ClusterConditions extends SystemConditions {
  readonly managerCount: 1 | 3;
  /** The release of Docker on each host. */
  readonly engines: readonly EngineOptions['version'][];
}

const lookEveryMs = 500;
const settleMs = 120_000;

export class DockerCluster {
  readonly committed: CommittedHistory;
  readonly nats: SimulatedNats;
  readonly overlay: SimulatedNetwork<PeerFrame>;
  readonly store: Managers;
  readonly services: Service[];
  readonly operator: {
    readonly place: Place;
    readonly messenger: Conversations;
    readonly store: Store;
  };
  readonly hosts = new Map<string, DockerHost>();
  readonly checkers: OutageCheckers;

  constructor(
    readonly simulation: Simulation<SystemRule>,
    conditions: ClusterConditions,
  ) {
    const { queue, random, violations, ran: onRun } = simulation;
    const { hosts } = this;
    const nowMs = (): number => queue.nowMs;
    const trace = (line: string): void => simulation.trace(line);
    const onFailure = (message: string): void => violations.report('assertion', message);
    const committed = (this.committed = new CommittedHistory(nowMs));
    const nats = (this.nats = new SimulatedNats(
      queue,
      random.fork(),
      conditions.network,
      onFailure,
    ));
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
      maxPushBytes: 12_288,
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
    this.overlay = overlay;
    const isOverlayCut = (from: string, to: string): boolean => overlay.isCut(from, to);
    const isCutOff = (host: string): boolean => nats.network.isCut(host, natsName);
    this.checkers = new OutageCheckers(
      { violations, committed, hosts, nowMs, isOverlayCut, isCutOff },
      (line) => simulation.record(line),
    );
    const kernelConditions = { readMs: 10, changeMs: 1.5, refusal: 0 };
    const shared = { queue, onRun, nats, gossip, overlay, hosts, trace, kernelConditions };
    for (const [at, version] of conditions.engines.entries()) {
      const observer = this.checkers.observerOf(`h${at + 1}`);
      const world = { ...shared, observer, random: random.fork(), answersEarly: false };
      const host = new DockerHost(at + 1, world, { version, observer });
      hosts.set(host.id, host);
    }
  }

  readonly fail = (thrown: unknown): void =>
    this.simulation.violations.report(
      'assertion',
      thrown instanceof Error ? `${thrown.stack}` : String(thrown),
    );

  /** Resolves when all engines have the networks. */
  async start(): Promise<void> {
    const { simulation, operator } = this;
    const hosts = [...this.hosts.values()];
    this.store.start();
    for (const service of this.services) service.start();
    for (const host of hosts) host.startAgent();
    makeNetworks(operator.store, operator.place.time).catch(this.fail);
    const hasBegun = (): boolean =>
      hosts.every(({ engine }) => engine.networks.objects.size === networks.length);
    if (!(await simulation.runUntil(hasBegun, settleMs)))
      throw new Error('the system did not start');
    this.lookForever();
  }

  turnManagersOff(): void {
    this.nats.goDown();
    for (const service of this.services) service.crash();
    for (const manager of this.store.members) if (manager.isUp) manager.crash();
  }

  turnManagersOn(): void {
    const { nats, services, store, hosts } = this;
    const names = [...store.members, ...hosts.values()].map(({ id }) => id);
    for (const manager of store.members) if (!manager.isUp) manager.start();
    if (nats.isDown) nats.comeUp([...names, ...services.map(({ name }) => name), 'gateway']);
    for (const service of services) service.start();
  }

  turnOff(host: DockerHost): void {
    this.checkers.turnedOff(host);
    host.powerOff();
  }

  /** Runs until the store, the hosts and the engines agree. `help` is called while they differ. */
  async converge(help?: () => void): Promise<void> {
    const { simulation } = this;
    const endMs = simulation.queue.nowMs + settleMs;
    let wrong: string[];
    do {
      await simulation.runFor(2_000);
      wrong = this.differences();
      if (wrong.length > 0) help?.();
    } while (wrong.length > 0 && simulation.violations.isClean && simulation.queue.nowMs < endMs);
    if (wrong.length > 0 && simulation.violations.isClean)
      simulation.violations.report(
        'liveness',
        `a manager is back, but ${wrong.slice(0, 6).join('; ')}`,
      );
  }

  private differences(): string[] {
    const wrong = [...this.hosts.values()].flatMap((host) => this.differencesOf(host));
    if (wrong.length > 0) return wrong;
    const { kvs, revision } = this.store.read(stateRoot);
    const limits = { now: this.operator.place.time.wallMs(), graceMs: 0 };
    const findings = auditFindings(auditStateOf([...kvs], revision), limits);
    return [...findings.map(({ message }) => message), ...this.checkers.policies.differences()];
  }

  private differencesOf({ id, engine, names }: DockerHost): string[] {
    if (!engine.isIdle) return [`the engine of ${id} is busy`];
    const { state } = this.committed;
    const running = engine.containers.flatMap(({ run, spec }) =>
      run ? `${addressesOf(run)[0]} ${run.mac} ${run.sandbox} ${spec.service}` : [],
    );
    const attached = [...state.endpoints()]
      .filter((endpoint) => endpoint.host === id && endpoint.engine)
      .map(
        ({ addresses, mac, sandbox, service }) =>
          `${addresses[0]} ${mac} ${sandbox?.netns} ${service}`,
      );
    const textOf = (endpoint: { id: string; mac: string; name: string }): string =>
      `${endpoint.id} ${endpoint.mac} ${endpoint.name}`;
    const announced = [...names.endpoints.values()].map(textOf);
    const shared = state
      .shareOf(id)
      .endpoints.filter(({ isKept }) => !isKept)
      .map(textOf);
    const held = [...state.allKept()].filter(({ host }) => host === id);
    const kept = held.filter(({ keptAs }) => keptAs !== 'spare');
    const overstocked = state.networks().filter(({ id: network, spares = 0 }) => {
      const stock = held.filter(
        ({ networkId, keptAs }) => networkId === network && keptAs === 'spare',
      );
      return stock.length > spares;
    });
    const down = engine.containers.filter(
      ({ isWanted, run, error }) => isWanted && !run && !/address_taken|pool_exhausted/.test(error),
    );
    return [
      ...without(running, attached).map((text) => `the store lacks ${text}`),
      ...without(attached, running).map((text) => `${id} does not run ${text}`),
      ...without(shared, announced).map((text) => `${id} lacks ${text}`),
      ...without(announced, shared).map((text) => `${id} still has ${text}`),
      ...down.map(({ spec, error }) => `${spec.name} on ${id} is down: ${error}`),
      ...overstocked.map(({ name }) => `${id} has too many spares in ${name}`),
      ...(kept.length > engine.containers.length - running.length
        ? [`${id} keeps ${kept.length} endpoints`]
        : []),
    ];
  }

  private took(revision: RevisionEvents): void {
    const changes = revision.events.map(({ kv, type }) => `${type} ${kv.key}`);
    this.committed.take(revision);
    this.simulation.record(`commit ${revision.revision} ${changes.join(', ')}`);
    this.checkers.took(revision);
  }

  private lookForever(): void {
    this.simulation.queue.after(lookEveryMs, () => {
      this.checkers.look();
      this.lookForever();
    });
  }
}

const without = (all: string[], others: string[]): string[] =>
  all.filter((text) => !others.includes(text));
