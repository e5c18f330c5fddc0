// All watches of a process read the same stream of events. One that starts in the past has a stream of its own until it has caught up.

import type { RevisionEvents } from '@skein/contracts';
import { EtcdEventStream, type EtcdEventStreamPorts } from './etcd-event-stream';

export interface Reader {
  /** All keys that it wants start with this. */
  readonly root: string;
  /** The first revision that it has not read yet. */
  readonly next: number;
  readonly wants: (key: string, type: 'put' | 'delete') => boolean;
  /** Takes revisions before `next` too, and ignores them. */
  readonly read: (revisions: readonly RevisionEvents[], through: number) => void;
  readonly lost: (revision: number) => void;
}

interface Group {
  readonly root: string;
  readonly stream: EtcdEventStream;
  readonly readers: Set<Reader>;
}

export class SharedEvents {
  /** Oldest first. */
  readonly #groups = new Set<Group>();
  /** The latest revision that the store is known to have. */
  #known = 0;

  constructor(private readonly ports: EtcdEventStreamPorts) {}

  follow(reader: Reader): void {
    const group = this.#groupFor(reader.root, reader.next) ?? this.#open(reader);
    group.readers.add(reader);
  }

  leave(reader: Reader): void {
    for (const group of this.#groups) {
      if (group.readers.delete(reader) && group.readers.size === 0) this.#close(group);
    }
  }

  /** The store has this revision. */
  expect(revision: number): void {
    this.#known = Math.max(this.#known, revision);
    for (const { stream } of this.#groups) stream.expect(revision);
  }

  #open({ root, next }: Reader): Group {
    const readers = new Set<Reader>();
    const stream = new EtcdEventStream(next, root, this.ports, {
      wants: (key, type) => [...readers].some((each) => each.wants(key, type)),
      received: (revisions, through) => {
        for (const reader of [...readers]) reader.read(revisions, through);
        this.#merge(group);
      },
      lost: (revision, isReplaced) => {
        this.#groups.delete(group);
        for (const reader of readers) {
          if (isReplaced || reader.next <= revision) reader.lost(revision);
          else this.follow(reader);
        }
      },
    });
    stream.expect(this.#known);
    const group: Group = { root, stream, readers };
    this.#groups.add(group);
    return group;
  }

  #close(group: Group): void {
    this.#groups.delete(group);
    group.stream.close();
  }

  /** A stream that has caught up with another one is not needed any more. */
  #merge(group: Group): void {
    if (!this.#groups.has(group)) return;
    const other = this.#groupFor(group.root, group.stream.next, group);
    if (other === undefined) return;
    for (const reader of group.readers) other.readers.add(reader);
    this.#close(group);
  }

  /** A stream that will deliver everything below this root from `next` on, and soon. Of two equal ones, the older stays. */
  #groupFor(root: string, next: number, than?: Group): Group | undefined {
    const all = [...this.#groups];
    const isOlder = (each: Group): boolean =>
      than === undefined || each.root !== than.root || all.indexOf(each) < all.indexOf(than);
    return all.find(
      (each) =>
        each !== than &&
        each.stream.isLive &&
        each.stream.next <= next &&
        root.startsWith(each.root) &&
        isOlder(each),
    );
  }
}
