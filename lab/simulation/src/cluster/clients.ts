// Clients of the simulated cluster. Each has one open request at a time, with a number, and repeats it, preferably to the leader, until it
// is answered or times out.
import { asksForRetry, leavesOpen } from '@skein/contracts';
import type { NodeId } from '@skein/raft';
import type { Outcome, RangeReply } from '@skein/store';
import type { EventQueue } from '../event-queue';
import type { Random } from '../random';
import type { Answers, Call, ClientRequest } from './answers';
import type { ClusterConditions } from './options';
import type { PlantedClusterFault } from './planted-faults';
import type { OpenCalls } from './open-calls';
import { readAt } from './read-level';
import type { ClusterReplica } from './replica';
import { ClientRequests } from './client-requests';

const ATTEMPT_MS = 250;
const CALL_TIMEOUT_MS = 1_200;
const PAUSE_MS = 20;

export interface ClientWorld {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly conditions: ClusterConditions;
  readonly planted: PlantedClusterFault | null;
  readonly answers: Answers;
  readonly openCalls: OpenCalls;
  readonly replicas: () => readonly ClusterReplica[];
}

export class Clients {
  private isStopped = false;
  private readonly requests: ClientRequests;

  constructor(private readonly world: ClientWorld) {
    this.requests = new ClientRequests(world.random.fork(), world.conditions);
  }

  start(): void {
    for (let at = 1; at <= this.world.conditions.clients; at += 1) {
      new Client(`c${at}`, this.world, this.requests).live(() => this.isStopped);
    }
  }

  /** Starts no new calls; open ones continue. */
  stop(): void {
    this.isStopped = true;
  }

  /** Sends one request that must succeed, since faults have stopped. */
  callOnce(name: string, asked: ClientRequest, to: NodeId, done: (isDone: boolean) => void): void {
    const client = new Client(name, this.world, this.requests, to);
    client.run(asked, (call) => done(call.outcome === 'done'));
  }
}

class Client {
  private sequence = 0;

  constructor(
    private readonly name: string,
    private readonly world: ClientWorld,
    private readonly requests: ClientRequests,
    private believed: NodeId | null = null,
  ) {}

  live(isOver: () => boolean): void {
    const { queue, random, conditions } = this.world;
    queue.after(random.duration(conditions.meanThinkMs), () => {
      if (isOver()) return;
      const asked = this.requests.draw();
      const { busyMs, idleMs } = conditions;
      const isIdle = queue.nowMs % (busyMs + idleMs) >= busyMs;
      if (isIdle && asked.kind !== 'keepAlive') return this.live(isOver);
      this.run(asked, (call) => {
        this.requests.learned(call);
        this.live(isOver);
      });
    });
  }

  run(asked: ClientRequest, then: (call: Call) => void): void {
    const call = this.world.answers.begin(this.name, this.numbered(asked));
    const untilMs = this.world.queue.nowMs + CALL_TIMEOUT_MS;
    this.attempt(call, { untilMs, mayHaveRun: false, then });
  }

  private numbered(asked: ClientRequest): ClientRequest {
    if (asked.kind !== 'write') return asked;
    this.sequence += 1;
    const once = { client: this.name, sequence: this.sequence, settledBelow: this.sequence };
    return { kind: 'write', request: { ...asked.request, once } as typeof asked.request };
  }

  private attempt(call: Call, state: Attempts): void {
    const { queue, random } = this.world;
    const replica = this.choose();
    let isOver = false;
    const settle = (answered: Outcome<unknown> | null): void => {
      if (isOver) return;
      isOver = true;
      if (answered !== null && this.settled(call, answered)) return state.then(call);
      const open = answered === null || (!answered.ok && leavesOpen(answered.refusal));
      const next = { ...state, mayHaveRun: state.mayHaveRun || open };
      this.believed = answered === null ? null : leaderIn(replica);
      const pauseMs = random.next() * PAUSE_MS;
      if (queue.nowMs + pauseMs >= state.untilMs) {
        this.world.answers.gaveUp(call, next.mayHaveRun);
        return state.then(call);
      }
      queue.after(pauseMs, () => this.attempt(call, next));
    };
    this.carry(() => {
      replica.whenAwake(() =>
        this.serve(replica, call.asked, (answered) => this.carry(() => settle(answered))),
      );
    });
    queue.after(ATTEMPT_MS, () => settle(null));
  }

  /** Delivers a message in one direction, or loses it. */
  private carry(arrive: () => void): void {
    const { queue, random, conditions } = this.world;
    const isLost = random.chance(conditions.clientLoss);
    const delayMs = random.next() * 3;
    if (!isLost) queue.after(delayMs, arrive);
  }

  private choose(): ClusterReplica {
    const { random, replicas } = this.world;
    const all = replicas();
    const isFaithful = random.chance(0.7);
    const named = all.find((replica) => replica.id === this.believed);
    return isFaithful && named !== undefined ? named : random.pick(all);
  }

  private serve(
    replica: ClusterReplica,
    asked: ClientRequest,
    answer: (answered: Outcome<unknown>) => void,
  ): void {
    const { planted, conditions, openCalls } = this.world;
    const promised = openCalls.expect(replica, asked.kind, answer);
    replica.call(asked.kind, (core) => {
      switch (asked.kind) {
        case 'write':
          return core.submit(this.renumbered(asked.request), promised);
        case 'keepAlive':
          return core.keepAlive(asked.lease, promised);
        case 'read': {
          const { maxStalenessMs } = conditions;
          const level = planted === 'stale-reads' ? 'stale' : asked.level;
          return readAt(core, { level, range: asked.range, maxStalenessMs }, promised);
        }
      }
    });
  }

  private renumbered(
    request: Extract<ClientRequest, { kind: 'write' }>['request'],
  ): typeof request {
    if (this.world.planted !== 'retries-renumbered') return request;
    const client = `${this.name}-${this.world.answers.nextPosition()}`;
    return { ...request, once: { client, sequence: 1 } } as typeof request;
  }

  /** True if this answer completes the call. */
  private settled(call: Call, answered: Outcome<unknown>): boolean {
    const { answers } = this.world;
    if (!answered.ok && asksForRetry(answered.refusal)) return false;
    switch (call.asked.kind) {
      case 'write':
        answers.wrote(call, answered as Parameters<Answers['wrote']>[1]);
        return true;
      case 'keepAlive':
        if (answered.ok) answers.renewed(call, (answered.reply as { ttlMs: number }).ttlMs);
        else answers.gaveUp(call, false);
        return true;
      case 'read':
        if (answered.ok) answers.didRead(call, answered.reply as RangeReply);
        else answers.gaveUp(call, false);
        return true;
    }
  }
}

interface Attempts {
  readonly untilMs: number;
  readonly mayHaveRun: boolean;
  readonly then: (call: Call) => void;
}

function leaderIn(replica: ClusterReplica): NodeId | null {
  return replica.status?.leader ?? null;
}
