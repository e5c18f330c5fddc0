// A model of an etcd cluster: three members that share one replicated state while a majority has a leader. It decides what clients can
// notice: when something is committed, which answers are lost, how far each member has applied, when leases expire.

import { etcdErrors } from '@skein/etcd-api';
import type { EventQueue } from '../event-queue';
import type { Place } from '../place';
import type { Random } from '../random';
import { Connection, type Wire } from './connection';
import { EtcdState } from './etcd-state';
import type { Revision } from './key-history';
import { EtcdMember } from './member';

export interface EtcdClusterWorld {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly conditions: Wire['conditions'];
  /** Whether the machine can send, or receive, nothing. */
  readonly isCut: (name: string, way: 'in' | 'out') => boolean;
  /** Called once for each revision, in order. */
  readonly onCommit: (revision: Revision) => void;
  readonly eventsPerFragment: number;
  readonly repeated: number;
}

interface Client {
  readonly place: Place;
  readonly life: number;
  readonly member: EtcdMember;
  readonly connection: Connection;
}

const tickMs = 100;
/** etcd's defaults. */
const electionMs = 1_000;
const requestMs = 7_000;
/** Streams that need a leader end after this time without one. */
const leaderlessMs = 3_000;
const expiryMs = 500;

export class EtcdCluster {
  readonly state: EtcdState;
  readonly members: readonly EtcdMember[];
  leader: EtcdMember | undefined;
  private term = 0;
  private electionAtMs = 0;
  private expiryAtMs = 0;
  private seen = 1;
  private readonly leaderSeenMs = new Map<EtcdMember, number>();
  private clients: Client[] = [];

  constructor(private readonly world: EtcdClusterWorld) {
    const { queue, random, eventsPerFragment, repeated } = world;
    this.state = new EtcdState(() => queue.nowMs);
    const cluster = {
      state: this.state,
      queue,
      random,
      knowsLeader: (member: EtcdMember) => this.sinceLeaderMs(member) < electionMs,
      propose: this.propose.bind(this),
      eventsPerFragment,
      repeated,
    };
    this.members = ['m1', 'm2', 'm3'].map((id, at) => new EtcdMember(id, at + 1, cluster));
  }

  start(): void {
    for (const member of this.members) member.start();
    this.tick();
  }

  /** A connection of this client. It breaks when the program or the member ends. */
  connect(place: Place, member: EtcdMember): Connection {
    const { queue, random, conditions, isCut } = this.world;
    const wire = {
      queue,
      random,
      conditions,
      isCut: (from: string, to: string) => isCut(from, 'out') || isCut(to, 'in'),
    };
    const connection = new Connection(wire, place.name, member.id);
    this.clients.push({ place, life: place.life, member, connection });
    const { life } = member;
    const check = (): void => {
      if (!connection.isOpen) return;
      if (member.life !== life) connection.break();
      else queue.after(tickMs, check);
    };
    check();
    return connection;
  }

  /** What is on its way to or from one client is lost. */
  breakConnection(): void {
    if (this.clients.length > 0) this.world.random.pick(this.clients).connection.break();
  }

  /** Somebody deletes the history, whoever still reads it. */
  compact(): void {
    const { revision, compactRevision } = this.state.keys;
    if (revision > compactRevision) this.state.compact({ revision: BigInt(revision) });
  }

  moveLeader(): void {
    const others = this.members.filter((each) => each !== this.leader && this.isConnected(each));
    if (this.leader !== undefined && others.length > 0) this.lead(this.world.random.pick(others));
  }

  private propose(
    member: EtcdMember,
    run: () => object,
    done: (outcome: () => object) => void,
  ): void {
    const { queue, random } = this.world;
    const { life } = member;
    const untilMs = queue.nowMs + requestMs;
    const finish = (outcome: () => object): void => {
      if (member.life === life) member.whenAwake(() => done(outcome));
    };
    const attempt = (): void => {
      if (queue.nowMs >= untilMs) return finish(refusal(etcdErrors.timedOut()));
      if (this.leader === undefined || !this.isConnected(member)) {
        return queue.after(tickMs / 2, attempt);
      }
      const { term } = this;
      queue.after(0.5 + random.next() * 3, () => {
        const isSameLeader = this.term === term && this.leader !== undefined;
        // The next leader may or may not have the entry.
        if (!isSameLeader && (this.leader === undefined || random.chance(0.5))) {
          return finish(refusal(etcdErrors.leaderChanged()));
        }
        const outcome = this.commit(run);
        if (!isSameLeader) return finish(refusal(etcdErrors.leaderChanged()));
        const answer = (): void => {
          if (member.life !== life) return;
          // A member answers when it has applied the entry itself.
          if (!this.isConnected(member)) return queue.after(tickMs / 2, answer);
          member.catchUp();
          finish(outcome);
        };
        queue.after(random.next() * 2, answer);
      });
    };
    attempt();
  }

  private commit(run: () => object): () => object {
    const { queue, random, onCommit } = this.world;
    let outcome: () => object;
    try {
      const response = run();
      outcome = () => response;
    } catch (thrown) {
      outcome = refusal(thrown);
    }
    const { keys } = this.state;
    if (keys.revision === this.seen) return outcome;
    const committed = keys.since(this.seen + 1, keys.revision);
    this.seen = keys.revision;
    for (const revision of committed) onCommit(revision);
    for (const member of this.members) {
      queue.after(random.next() * 5, () => {
        if (this.isConnected(member)) member.catchUp();
      });
    }
    return outcome;
  }

  private tick(): void {
    const { queue } = this.world;
    this.elect();
    for (const member of this.members) {
      if (this.leader !== undefined && this.isConnected(member)) {
        this.leaderSeenMs.set(member, queue.nowMs);
        member.catchUp();
      } else if (member.isUp && !member.isPaused && this.sinceLeaderMs(member) > leaderlessMs) {
        member.endStreams();
      }
    }
    if (this.leader !== undefined && queue.nowMs >= this.expiryAtMs) {
      this.expiryAtMs = queue.nowMs + expiryMs;
      for (const ID of this.state.expired()) this.commit(() => this.state.leaseRevoke({ ID }));
    }
    this.clients = this.clients.filter(({ place, life, connection }) => {
      if (place.life !== life) connection.break();
      return connection.isOpen;
    });
    queue.after(tickMs, () => this.tick());
  }

  private elect(): void {
    const { queue, random } = this.world;
    const connected = this.members.filter((each) => this.isConnected(each));
    const hasMajority = connected.length > this.members.length / 2;
    if (hasMajority && this.leader !== undefined && connected.includes(this.leader)) return;
    if (this.leader !== undefined || !hasMajority) {
      this.leader = undefined;
      this.electionAtMs = queue.nowMs + electionMs * (1 + random.next());
    } else if (queue.nowMs >= this.electionAtMs) {
      this.lead(random.pick(connected));
    }
  }

  private lead(member: EtcdMember): void {
    this.leader = member;
    this.term += 1;
    this.state.renewAll(electionMs);
  }

  /** Whether the other members hear from it, and it from them. */
  private isConnected(member: EtcdMember): boolean {
    const { isCut } = this.world;
    if (!member.isUp || member.isPaused || member.isStalled) return false;
    return !isCut(member.id, 'in') && !isCut(member.id, 'out');
  }

  private sinceLeaderMs(member: EtcdMember): number {
    return this.world.queue.nowMs - (this.leaderSeenMs.get(member) ?? -Infinity);
  }
}

const refusal = (error: unknown) => (): never => {
  throw error;
};
