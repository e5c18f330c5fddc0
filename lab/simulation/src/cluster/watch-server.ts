// The watches of one simulated replica. They use the leader's code, but here every replica serves them, with a message size so small that
// ordinary revisions are split into chunks.
import type { WatchMessage } from '@skein/contracts';
import type { ReplicaListener } from '@skein/replica';
import type { Store } from '@skein/store';
import { Watches, type Delivery, type WatchLimits, type WatchOpening } from '@skein/store-server';

export type Receive = (message: WatchMessage) => void;

export const smallWatchLimits: WatchLimits = { revisionsPerMessage: 7, charactersPerMessage: 400 };

export class WatchServer {
  private readonly watches: Watches;
  private readonly receivers = new Map<string, Receive>();

  constructor(
    store: () => Store,
    private readonly nowMs: () => number,
  ) {
    this.watches = new Watches(store, smallWatchLimits);
  }

  /** Throws if the first revision is compacted. */
  open(opening: Omit<WatchOpening, 'deliver'>, receive: Receive): void {
    const deliver = `skein.v1.watch.${opening.watch}`;
    this.watches.open({ ...opening, deliver }, this.nowMs());
    this.receivers.set(deliver, receive);
    this.deliver(this.watches.deliveries(this.nowMs()));
  }

  close(watch: string): void {
    this.watches.close(watch);
    this.receivers.delete(`skein.v1.watch.${watch}`);
  }

  clear(): void {
    this.watches.clear();
    this.receivers.clear();
  }

  listener(): ReplicaListener {
    return {
      becameLeader: () => undefined,
      steppedDown: () => undefined,
      caughtUp: () => this.deliver(this.watches.deliveries(this.nowMs())),
      tick: (nowMs) => this.deliver(this.watches.progress(nowMs)),
      roleChanged: () => undefined,
      said: () => undefined,
      storeReplaced: () => this.clear(),
    };
  }

  private deliver(deliveries: Iterable<Delivery>): void {
    for (const { deliver, message } of deliveries) this.receivers.get(deliver)?.(message);
  }
}
