// Simulates only the managers: consensus, store, disks, clients and an operator, with a checker for each rule of Raft and of the store.
import {
  decodeRaftMessage,
  encodeRaftMessage,
  type Configuration,
  type Envelope,
  type RaftMessage,
  type RaftTrace,
} from '@skein/raft';
import { checkLinearizable } from '../linearizability';
import { SimulatedNetwork } from '../network';
import type { Random } from '../random';
import { simulate, Simulation, type SimulationResult, type World } from '../simulation';
import { Answers } from './answers';
import { DamageLimits } from './damage-limits';
import { AppliedState } from './checkers/applied-state';
import type { ReplicaChecker } from './checkers/checker';
import { Commits } from './checkers/commits';
import { HardStates } from './checkers/hard-state';
import { Indices } from './checkers/indices';
import { Leaders } from './checkers/leaders';
import { LogMatching } from './checkers/log-matching';
import { MemberChanges } from './checkers/members';
import { Votes } from './checkers/votes';
import { Clients } from './clients';
import { CommittedLog } from './committed-log';
import { Convergence } from './convergence';
import { ClusterFaults } from './faults';
import { keyHistory, keyModel } from './key-model';
import { Operator } from './operator';
import {
  drawClusterConditions,
  type ClusterConditions,
  type ClusterFaultKind,
  type ClusterSimulationOptions,
} from './options';
import { OpenCalls } from './open-calls';
import { ClusterReplica, type Payload, type ReplicaObserver, type ReplicaWorld } from './replica';
import type { ClusterRule } from './rules';
import { Watcher } from './watchers';

interface ClusterDetails {
  /** Voters at the start. */
  readonly members: number;
  readonly clients: Readonly<Record<'done' | 'refused' | 'unknown', number>>;
  readonly watchedRevisions: number;
  readonly committedEntries: number;
  readonly configurations: number;
  readonly snapshotsInstalled: number;
  readonly recoveries: number;
  /** Campaigns of members that had last heard of a rest from their leader. */
  readonly electionsAfterRest: number;
  /** How often a leader has begun to rest. */
  readonly rests: number;
  /** The linearizability search was too large for a key; the results of the other checks are still valid. */
  readonly isLinearizabilityUnknown: boolean;
}

export type ClusterSimulationResult = SimulationResult<ClusterFaultKind, ClusterRule> &
  ClusterDetails;

export function simulateCluster(
  seed: number,
  options: ClusterSimulationOptions = {},
): Promise<ClusterSimulationResult> {
  const simulation = new Simulation<ClusterRule>(seed, options);
  return simulate(simulation, new ClusterWorld(simulation, options));
}

class ClusterWorld implements ReplicaObserver, World<ClusterFaultKind, ClusterDetails> {
  private readonly conditions: ClusterConditions;
  private readonly committed = new CommittedLog();
  private readonly founding: Configuration;
  private readonly replicas: ClusterReplica[] = [];
  private readonly world: ReplicaWorld;
  readonly network: SimulatedNetwork<Payload>;
  private readonly damageLimits: DamageLimits;
  private readonly checkers: readonly ReplicaChecker[];
  private readonly openCalls: OpenCalls;
  private readonly answers: Answers;
  private readonly clients: Clients;
  private readonly watchers: readonly Watcher[];
  private readonly operator: Operator;
  readonly faults: ClusterFaults;
  private readonly carried = new WeakMap<RaftMessage, RaftMessage>();
  private snapshotsInstalled = 0;
  private recoveries = 0;
  private rests = 0;
  private electionsAfterRest = 0;
  /** The members whose last message from a leader has announced a rest. */
  private readonly rested = new Set<string>();
  private isLinearizabilityUnknown = false;

  constructor(
    private readonly simulation: Simulation<ClusterRule>,
    private readonly options: ClusterSimulationOptions,
  ) {
    const { queue, random, violations } = simulation;
    const { committed } = this;
    const planted = options.planted ?? null;
    this.conditions = drawClusterConditions(random.fork(), options);
    const { conditions } = this;
    const ids = Array.from({ length: conditions.members }, (_, at) => `n${at + 1}`);
    this.founding = { incoming: ids, outgoing: [], learners: [] };
    const replicas = (): readonly ClusterReplica[] => this.replicas;
    const trace = (line: string): void => simulation.trace(line);
    const fork = (): Random => random.fork();
    this.damageLimits = new DamageLimits(committed, this.founding, replicas);
    this.openCalls = new OpenCalls(() => queue.nowMs, violations);
    this.answers = new Answers(() => queue.nowMs, violations, committed, conditions);
    this.checkers = [
      new Votes(violations),
      new Leaders(violations, committed),
      new LogMatching(violations),
      new MemberChanges(violations, committed, this.founding),
      new HardStates(violations, committed),
      new Indices(violations),
      new Commits(
        violations,
        committed,
        (id) => this.replicas.find((each) => each.id === id),
        (entry, term) => committed.add(entry, term, queue.nowMs, this.answers.nextPosition()),
      ),
      new AppliedState(violations, committed),
    ];
    this.network = new SimulatedNetwork(queue, fork(), conditions.network, (to, payload) =>
      this.replicas.find((each) => each.id === to)?.receive(payload),
    );
    const send = (from: ClusterReplica, envelope: Envelope): void => this.send(from, envelope);
    const notify: ReplicaWorld['notify'] = ({ id }, to, notice) =>
      this.network.send(id, to, { notice });
    this.world = { queue, random: fork(), conditions, planted, send, notify, observer: this };
    this.clients = new Clients({
      queue,
      random: fork(),
      conditions,
      planted,
      answers: this.answers,
      openCalls: this.openCalls,
      replicas: () => this.reachable(),
    });
    const watcherWorld = {
      queue,
      random: fork(),
      conditions,
      planted,
      committed,
      violations,
      replicas: () => this.reachable(),
    };
    this.watchers = Array.from(
      { length: conditions.watchers },
      (_, at) => new Watcher(`w${at + 1}`, watcherWorld),
    );
    this.operator = new Operator({
      openCalls: this.openCalls,
      random: fork(),
      damageLimits: this.damageLimits,
      committed,
      violations,
      replicas,
      trace,
      spawn: () => this.spawn(),
      retire: (replica) => this.retire(replica),
    });
    this.faults = new ClusterFaults({
      queue,
      random: fork(),
      conditions,
      network: this.network,
      damageLimits: this.damageLimits,
      operator: this.operator,
      replicas,
      trace,
      lose: (replica) => this.lose(replica),
    });
    for (const id of ids) this.add(id, this.founding);
  }

  private add(id: string, configuration: Configuration): ClusterReplica {
    const { clockDrift } = this.conditions;
    const rate = 1 + (this.simulation.random.next() * 2 - 1) * clockDrift;
    const replica = new ClusterReplica({ id, configuration, rate }, this.world);
    this.replicas.push(replica);
    return replica;
  }

  private spawn(): ClusterReplica {
    const joiner: Configuration = { incoming: [], outgoing: [], learners: [] };
    const replica = this.add(`n${this.replicas.length + 1}`, joiner);
    replica.start();
    return replica;
  }

  private retire(replica: ClusterReplica): void {
    this.simulation.trace(`${replica.id} is retired`);
    replica.crash();
    replica.isGone = true;
  }

  private lose(replica: ClusterReplica): void {
    this.simulation.trace(`${replica.id} loses its disk`);
    replica.loseDisk();
    for (const checker of this.checkers) checker.diskLost?.(replica.id);
    replica.isGone = true;
    if (this.options.planted !== 'lost-disk-returns') return;
    replica.isGone = false;
    replica.isDamaged = false;
    replica.start();
  }

  /** The cluster uses a newer protocol than this program: it stops and starts again with a newer version. */
  private upgrade(replica: ClusterReplica): void {
    this.simulation.trace(`${replica.id} is upgraded`);
    replica.upgrade();
    replica.crash();
    const { isOver } = this.faults;
    this.simulation.queue.after(50, () => {
      if (isOver === this.faults.isOver && !replica.isUp && !replica.isGone) replica.start();
    });
  }

  /** The replicas that clients may contact. */
  private reachable(): readonly ClusterReplica[] {
    const present = this.replicas.filter(({ isGone }) => !isGone);
    return present.length > 0 ? present : this.replicas;
  }

  private send(from: ClusterReplica, { to, message }: Envelope): void {
    const isGranted = message.kind === 'voteResponse' && message.granted;
    if (isGranted || message.kind === 'vote') {
      for (const checker of this.checkers) {
        checker.voted?.(from, message.term, isGranted ? to : from.id);
      }
    }
    this.network.send(from.id, to, { message: this.overTheWire(message) });
  }

  /** Encodes and decodes the message, as on a real connection. */
  private overTheWire(message: RaftMessage): RaftMessage {
    const known = this.carried.get(message);
    if (known !== undefined) return known;
    const decoded = decodeRaftMessage(encodeRaftMessage(message));
    if ('error' in decoded) throw new Error(`a message does not survive: ${decoded.error}`);
    this.carried.set(message, decoded.message);
    return decoded.message;
  }

  started: ReplicaObserver['started'] = (replica, restored) => {
    if (restored.isDamaged) this.recoveries += 1;
    for (const checker of this.checkers) checker.started?.(replica, restored);
    const { hardState, snapshot, entries } = restored;
    const found = { hardState, snapshot: snapshot?.header.index, entries: entries.length };
    this.simulation.trace(`${replica.id} starts ${JSON.stringify(found)}`);
  };

  stepped: ReplicaObserver['stepped'] = (replica, what) => {
    for (const checker of this.checkers) checker.stepped?.(replica);
    const { status } = replica;
    if (what === 'heartbeatResponse' && replica.isResting) this.rests += 1;
    if (what === 'heartbeat' && replica.isResting) this.rested.add(replica.id);
    else if (['heartbeat', 'append', 'start'].includes(what)) this.rested.delete(replica.id);
    const { hash, queue } = this.simulation;
    hash.addText(replica.id);
    hash.addText(what);
    hash.addNumber(queue.nowMs);
    hash.addNumber(status?.lastIndex ?? 0);
    hash.addNumber(status?.commitIndex ?? 0);
    hash.addNumber(status?.term ?? 0);
  };

  appending: ReplicaObserver['appending'] = (replica, write) => {
    for (const checker of this.checkers) checker.appending?.(replica, write);
  };

  persisted: ReplicaObserver['persisted'] = (replica, write) => {
    for (const checker of this.checkers) checker.persisted?.(replica, write);
  };

  traced(replica: ClusterReplica, fact: RaftTrace): void {
    this.simulation.hash.addText(fact.kind);
    this.simulation.trace(`${replica.id} ! ${JSON.stringify(fact)}`);
    if (fact.kind === 'campaignStarted' && this.rested.delete(replica.id))
      this.electionsAfterRest += 1;
    if (fact.kind === 'snapshotInstalled') this.snapshotsInstalled += 1;
    if (fact.kind === 'roleChanged' && fact.role === 'leader') {
      for (const checker of this.checkers) checker.becameLeader?.(replica, fact.term);
    }
  }

  failed(replica: ClusterReplica, error: Error): void {
    if (/^the cluster uses protocol/.test(error.message)) return this.upgrade(replica);
    this.simulation.violations.report(
      'assertion',
      `${replica.id}: ${error.stack ?? error.message}`,
    );
  }

  get faultMs(): number {
    return this.conditions.faultMs;
  }

  async start(): Promise<void> {
    this.simulation.trace(JSON.stringify(this.conditions));
    for (const replica of this.replicas.slice()) replica.start();
    this.clients.start();
    for (const watcher of this.watchers) watcher.start();
  }

  async converge(): Promise<void> {
    const { simulation, replicas, network, damageLimits, faults, clients, committed } = this;
    const { openCalls } = this;
    const dependencies = {
      simulation,
      replicas,
      network,
      damageLimits,
      faults,
      clients,
      committed,
    };
    await new Convergence({ ...dependencies, openCalls }).run();
    if (simulation.violations.isClean) this.isLinearizabilityUnknown = this.checkHistory();
  }

  private checkHistory(): boolean {
    this.answers.finish();
    const history = keyHistory(this.answers, this.committed);
    const { result, partition } = checkLinearizable(keyModel, history, ({ key }) => key);
    if (result === 'violated') {
      this.simulation.violations.report(
        'linearizability',
        `no order of operations explains what clients saw of ${partition}`,
      );
    }
    return result === 'gave_up';
  }

  details(): ClusterDetails {
    const { conditions, answers, watchers, committed, snapshotsInstalled, recoveries } = this;
    return {
      members: conditions.members,
      clients: answers.counts,
      watchedRevisions: watchers.reduce((sum, { shown }) => sum + shown, 0),
      committedEntries: committed.lastIndex,
      configurations: committed.configurations.length,
      snapshotsInstalled,
      recoveries,
      rests: this.rests,
      electionsAfterRest: this.electionsAfterRest,
      isLinearizabilityUnknown: this.isLinearizabilityUnknown,
    };
  }
}
