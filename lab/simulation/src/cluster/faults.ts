// Injects each kind of fault into a cluster, and ends it.
import type { EventQueue } from '../event-queue';
import { Faults } from '../faults';
import type { SimulatedNetwork } from '../network';
import type { Random } from '../random';
import type { DamageLimits } from './damage-limits';
import type { Operator } from './operator';
import { clusterFaultKinds, type ClusterConditions, type ClusterFaultKind } from './options';
import type { ClusterReplica, Payload } from './replica';

export interface ClusterFaultWorld {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly conditions: ClusterConditions;
  readonly network: SimulatedNetwork<Payload>;
  readonly damageLimits: DamageLimits;
  readonly operator: Operator;
  readonly replicas: () => readonly ClusterReplica[];
  /** Loses the replica's disk for good. */
  readonly lose: (replica: ClusterReplica) => void;
  readonly trace: (line: string) => void;
}

export class ClusterFaults extends Faults<ClusterFaultKind> {
  constructor(private readonly world: ClusterFaultWorld) {
    super(clusterFaultKinds, world.queue, world.random, world.conditions);
  }

  protected override inject(kind: ClusterFaultKind): void {
    const { random, replicas, operator, trace } = this.world;
    const present = replicas().filter(({ isGone }) => !isGone);
    const replica = random.pick(present);
    const durationMs = this.drawDurationMs();
    const others = random.shuffle(present.filter((other) => other !== replica));
    trace(`fault ${kind} ${replica.id} for ${durationMs.toFixed(0)} ms`);
    switch (kind) {
      case 'crash':
        return this.crash(this.busyOne(present) ?? replica, durationMs, false);
      case 'powerCut':
        return present.forEach((each) => this.crash(each, durationMs * random.next(), false));
      case 'tornWrite':
        return this.crash(this.busyOne(present) ?? replica, durationMs, true);
      case 'bitFlip':
        return this.flipBit(replica, durationMs);
      case 'diskLost':
        return this.loseDisk(replica);
      case 'diskFull':
      case 'syncFailure':
        return this.failDisk(replica, durationMs, kind === 'diskFull');
      case 'diskStall':
        return replica.disk.stall(durationMs);
      case 'slowDisk':
        return this.slowDisk(replica, durationMs);
      case 'pause':
        return this.pause(replica, durationMs);
      case 'clockJump':
        return replica.jumpWallClock((random.next() - 0.5) * random.pick([200, 5_000, 3_600_000]));
      case 'oneWayCut':
      case 'isolation':
      case 'split':
        return this.cut(this.pairsOf(kind, replica, others), durationMs);
      case 'clog':
        return this.clog(
          this.pairsOf(random.pick(['oneWayCut', 'isolation']), replica, others),
          durationMs,
        );
      case 'transfer':
        return operator.transfer();
      case 'memberChange':
        return operator.changeMembers();
      case 'backup':
        return operator.backup();
    }
  }

  /** Prefers replicas with unfinished writes, since their crashes find more bugs. */
  private busyOne(present: readonly ClusterReplica[]): ClusterReplica | null {
    const { random } = this.world;
    const busy = present.filter((replica) => replica.isUp && replica.disk.isBusy);
    return random.chance(0.7) && busy.length > 0 ? random.pick(busy) : null;
  }

  private crash(replica: ClusterReplica, durationMs: number, isTorn: boolean): void {
    if (!replica.isUp) return;
    const mayTear = isTorn && this.world.damageLimits.mayDamage(replica.id);
    replica.crash(mayTear);
    this.restartAfter(replica, durationMs);
  }

  private restartAfter(replica: ClusterReplica, durationMs: number): void {
    this.afterwards(durationMs, () => {
      if (!replica.isUp && !replica.isGone) replica.start();
    });
  }

  private flipBit(replica: ClusterReplica, durationMs: number): void {
    const { random, damageLimits } = this.world;
    if (!replica.isUp || !damageLimits.mayDamage(replica.id)) return;
    replica.crash();
    replica.damage(random.pick(['entry', 'entry', 'hardState', 'snapshot']));
    this.restartAfter(replica, durationMs);
  }

  private loseDisk(replica: ClusterReplica): void {
    const { damageLimits, lose, random } = this.world;
    if (random.chance(0.5) || !damageLimits.mayDamage(replica.id)) return;
    lose(replica);
  }

  private failDisk(replica: ClusterReplica, durationMs: number, isFull: boolean): void {
    if (isFull) replica.disk.isFull = true;
    else replica.disk.failNext();
    this.afterwards(durationMs, () => {
      replica.disk.recover();
      if (!replica.isUp && !replica.isGone) replica.start();
    });
  }

  private slowDisk(replica: ClusterReplica, durationMs: number): void {
    const { conditions } = this.world;
    replica.disk.conditions = { minSyncMs: 5, maxSyncMs: conditions.disk.maxSyncMs * 10 };
    this.afterwards(durationMs, () => (replica.disk.conditions = conditions.disk));
  }

  private pairsOf(
    kind: 'oneWayCut' | 'isolation' | 'split',
    replica: ClusterReplica,
    others: readonly ClusterReplica[],
  ): (readonly [ClusterReplica, ClusterReplica])[] {
    const [first] = others;
    if (first === undefined) return [];
    if (kind === 'oneWayCut') return [[replica, first]];
    const size = kind === 'split' ? this.world.random.int(others.length) : 0;
    return bothWays([replica, ...others.slice(0, size)], others.slice(size));
  }

  private cut(
    pairs: readonly (readonly [ClusterReplica, ClusterReplica])[],
    durationMs: number,
  ): void {
    const { network } = this.world;
    for (const [from, to] of pairs) network.cut(from.id, to.id);
    this.afterwards(durationMs, () => {
      for (const [from, to] of pairs) network.heal(from.id, to.id);
    });
  }

  private clog(
    pairs: readonly (readonly [ClusterReplica, ClusterReplica])[],
    durationMs: number,
  ): void {
    for (const [from, to] of pairs) this.world.network.clog(from.id, to.id, durationMs);
  }

  /** Ends all faults. Replicas outside `core` stay down for good; the others must recover without help. */
  stop(core: readonly ClusterReplica[]): void {
    this.isOver = true;
    this.world.network.mendAll();
    for (const replica of this.world.replicas()) {
      replica.disk.recover();
      if (replica.isGone) continue;
      if (!core.includes(replica)) replica.crash();
      else if (!replica.isUp) replica.start();
      else if (replica.isPaused) replica.resume();
    }
  }
}

function bothWays(
  left: readonly ClusterReplica[],
  right: readonly ClusterReplica[],
): (readonly [ClusterReplica, ClusterReplica])[] {
  return left.flatMap((a) => right.flatMap((b) => [[a, b] as const, [b, a] as const]));
}
