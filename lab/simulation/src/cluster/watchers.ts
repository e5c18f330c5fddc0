// Clients that watch a span of keys at any replica, with the reader that services use, and reopen the watch after a gap. They check the
// events against the committed log: in order, once, complete revisions, no gaps, correct previous values.
import { SkeinError, type WatchMessage } from '@skein/contracts';
import { spanOf, type SpanRequest } from '@skein/store';
import { WatchReader, type WatchUpdate } from '@skein/store-client';
import type { EventQueue } from '../event-queue';
import type { Random } from '../random';
import type { CommittedLog } from './committed-log';
import type { ClusterConditions } from './options';
import type { PlantedClusterFault } from './planted-faults';
import type { ClusterReplica } from './replica';
import type { ClusterViolations } from './rules';

/** Long enough to miss two progress messages. */
const SILENCE_MS = 1_100;

export interface WatcherWorld {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly conditions: ClusterConditions;
  readonly planted: PlantedClusterFault | null;
  readonly committed: CommittedLog;
  readonly violations: ClusterViolations;
  readonly replicas: () => readonly ClusterReplica[];
}

export class Watcher {
  shown = 0;
  private reader = new WatchReader(0);
  private readonly span: SpanRequest;
  private generation = 0;
  private heardAtMs = 0;
  private closeLast: (() => void) | undefined;

  constructor(
    private readonly name: string,
    private readonly world: WatcherWorld,
  ) {
    const { random, conditions } = world;
    const isWide = random.chance(0.5);
    this.span = isWide ? { key: 'k', prefix: true } : { key: `k${random.int(conditions.keys)}` };
  }

  start(): void {
    this.open();
    this.lookForever();
  }

  private lookForever(): void {
    this.world.queue.after(SILENCE_MS / 2, () => {
      if (this.world.queue.nowMs - this.heardAtMs > SILENCE_MS) this.open();
      this.lookForever();
    });
  }

  private get seen(): number {
    return this.reader.seen ?? 0;
  }

  private open(): void {
    const { random, replicas, queue } = this.world;
    // As the real client does. Otherwise many gaps in a row would reach the limit of watches.
    this.closeLast?.();
    this.generation += 1;
    this.heardAtMs = queue.nowMs;
    this.reader.restart();
    const { generation } = this;
    const replica = random.pick(replicas());
    this.carry(() => {
      replica.whenAwake(() => {
        if (generation === this.generation) this.openAt(replica);
      });
    });
  }

  private openAt(replica: ClusterReplica): void {
    const { generation } = this;
    const watch = `${this.name}-${generation}`;
    const opening = { watch, ...this.span, fromRevision: this.seen + 1, previous: true };
    const heard = (message: WatchMessage): void =>
      this.carry(() => this.heard(generation, message));
    try {
      replica.watches.open(opening, heard);
      this.closeLast = () => replica.watches.close(watch);
    } catch (thrown) {
      const { code, facts } = SkeinError.from(thrown);
      if (code !== 'revision_compacted') throw thrown;
      heard({ kind: 'canceled', watch, code, compactRevision: Number(facts['compactRevision']) });
    }
  }

  private carry(arrive: () => void): void {
    const { queue, random, conditions } = this.world;
    const isLost = random.chance(conditions.clientLoss);
    const delayMs = random.next() * 3;
    if (!isLost) queue.after(delayMs, arrive);
  }

  private heard(generation: number, message: WatchMessage): void {
    if (generation !== this.generation) return;
    this.heardAtMs = this.world.queue.nowMs;
    if (message.kind === 'canceled') return this.compacted(message.compactRevision ?? 0);
    const before = this.seen;
    const isBlind = this.world.planted === 'watch-skips-gaps';
    const news = this.reader.read(isBlind ? { ...message, after: before } : message);
    if (news === null) return this.open();
    if (news.through > before) this.check(before, news);
  }

  private compacted(compactRevision: number): void {
    if (compactRevision <= this.seen) {
      const detail = `${this.name} is told that ${this.seen + 1} is compacted at ${compactRevision}`;
      this.world.violations.report('watch', detail);
    }
    this.reader = new WatchReader(compactRevision);
    this.open();
  }

  private check(before: number, { through, revisions }: WatchUpdate): void {
    const { committed, violations } = this.world;
    if (through > committed.revision) {
      violations.report('watch', `${this.name} is told of ${through}, beyond what is committed`);
      return;
    }
    const expected = committed.eventsBetween(before, through, spanOf(this.span));
    if (JSON.stringify(expected) !== JSON.stringify(revisions)) {
      const detail = `${this.name} after ${before} through ${through}: ${JSON.stringify(revisions)}`;
      violations.report('watch', `${detail} instead of ${JSON.stringify(expected)}`);
    }
    this.shown += revisions.length;
  }
}
