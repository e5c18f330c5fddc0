// Sends and receives frames between replicas over NATS. Each replica listens on its own subject. Frames from another epoch of the
// cluster are dropped. Delivery is best effort, which is enough for Raft.

import { append } from '@skein/basics';
import { replicaStatusContract, SkeinError, subjectPrefix } from '@skein/contracts';
import type { Messenger, Subscription } from '@skein/messaging';
import { encodeRaftMessage, type Envelope, type NodeId, type RaftMessage } from '@skein/raft';
import type { ReplicaNotice } from '@skein/replica';
import { CommitNotices } from './commit-notices';
import { decodeFrame, decodeHead, encodeNotice, framesOf, type FrameHead } from './frames';

export interface PeersOptions {
  readonly messenger: Messenger;
  readonly clusterId: string;
  readonly replicaId: string;
  readonly protocolMax: number;
  readonly receive: (message: RaftMessage) => void;
  readonly heard: (notice: ReplicaNotice) => void;
  /** NATS has no connection to this peer. */
  readonly onUnreachable: (peer: NodeId) => void;
  /** A frame or a message in it could not be read. */
  readonly onMalformed: (fault: string) => void;
  /** The sender belongs to an earlier epoch of the cluster, and was informed. */
  readonly onOlderEpoch: (from: NodeId, epoch: number) => void;
  /** The cluster has been recovered or restored. Returns true if this replica joins the new epoch; then the frame is accepted. */
  readonly onNewerEpoch: (from: NodeId, epoch: number) => boolean;
}

/** Interval at which a sender of an earlier epoch is informed and logged. */
const reminderMs = 5_000;
/** A later answer to a check of a connection would be outdated. */
const checkTimeoutMs = 500;

export class Peers {
  epoch = 0;
  private readonly outgoing = new Map<NodeId, (RaftMessage | Uint8Array)[]>();
  private readonly commitNotices = new CommitNotices((to, message) => this.enqueue(to, message));
  private readonly remindedAt = new Map<NodeId, number>();
  private subscription: Subscription | undefined;

  constructor(private readonly options: PeersOptions) {}

  listen(): void {
    const { messenger, replicaId } = this.options;
    this.subscription ??= messenger.subscribeBytes(this.subject(replicaId), (frame) =>
      this.received(frame),
    );
  }

  stop(): void {
    this.commitNotices.stop();
    this.subscription?.unsubscribe();
  }

  send({ to, message }: Envelope): void {
    if (!this.commitNotices.takes(to, message)) this.enqueue(to, message);
  }

  tell(to: NodeId, notice: ReplicaNotice): void {
    this.enqueue(to, encodeNotice(notice));
  }

  /** NATS refuses a request at once if the peer's process has ended. A peer that is only slow, or on a lost machine, lets it time out. */
  checkConnection(peer: NodeId): void {
    const { messenger, onUnreachable } = this.options;
    messenger
      .request(replicaStatusContract, {}, { instance: peer, timeoutMs: checkTimeoutMs })
      .catch((thrown: unknown) => {
        if (SkeinError.from(thrown).code === 'unavailable') onUnreachable(peer);
      });
  }

  private enqueue(to: NodeId, item: RaftMessage | Uint8Array): void {
    if (this.outgoing.size === 0) queueMicrotask(() => this.flush());
    append(this.outgoing, to, item);
  }

  private flush(): void {
    // Peers often get the same message object, which is encoded only once.
    const encoded = new Map<RaftMessage, Uint8Array>();
    for (const [to, waiting] of this.outgoing) {
      const items = waiting.map((item) =>
        item instanceof Uint8Array ? item : encoded.getOrInsertComputed(item, encodeRaftMessage),
      );
      this.publish(to, items);
    }
    this.outgoing.clear();
  }

  private publish(to: NodeId, items: readonly Uint8Array[]): void {
    const { messenger, replicaId, protocolMax } = this.options;
    for (const frame of framesOf({ epoch: this.epoch, protocolMax, from: replicaId }, items)) {
      messenger.publishBytes(this.subject(to), frame);
    }
  }

  private received(bytes: Uint8Array): void {
    const { receive, heard, onMalformed } = this.options;
    const head = decodeHead(bytes)?.head;
    if (head !== undefined && head.epoch !== this.epoch && !this.acceptsOtherEpoch(head)) return;
    const frame = decodeFrame(bytes, onMalformed);
    if (frame === null) return;
    for (const message of frame.messages) receive(message);
    for (const notice of frame.notices) heard(notice);
  }

  /** Invariant: the core gets no messages from another epoch, because their votes and acknowledgements refer to another log. */
  private acceptsOtherEpoch({ epoch, from }: FrameHead): boolean {
    if (epoch > this.epoch) return this.options.onNewerEpoch(from, epoch);
    const now = performance.now();
    if (now - (this.remindedAt.get(from) ?? -Infinity) >= reminderMs) {
      this.remindedAt.set(from, now);
      this.publish(from, []);
      this.options.onOlderEpoch(from, epoch);
    }
    return false;
  }

  private subject(replicaId: string): string {
    return raftSubject(this.options.clusterId, replicaId);
  }
}

export function raftSubject(clusterId: string, replicaId: string): string {
  return `${subjectPrefix.split('.')[0]}.raft.${clusterId}.${replicaId}`;
}
