// The store's service while this replica leads: starts and stops answering clients, and sends committed changes to their watches.

import type { ReplicaCore } from '@skein/replica';
import { Watches, type Delivery, type WatchLimits, type WatchOpening } from './watches';

export interface StoreServerPorts {
  readonly core: () => ReplicaCore;
  readonly monotonicMs: () => number;
  /** Calls back once everything that is ready has run. */
  readonly soon: (run: () => void) => void;
  /** Starts to answer the requests for the leader. Returns a function that ends this. */
  readonly serve: () => () => unknown;
  readonly publish: (delivery: Delivery) => void;
  /** Default: limits that fit the default configuration of NATS servers. */
  readonly watchLimits?: WatchLimits | undefined;
}

export class StoreServer {
  private readonly watches: Watches;
  private stopServing: (() => unknown) | undefined;

  constructor(private readonly ports: StoreServerPorts) {
    this.watches = new Watches(() => ports.core().store, ports.watchLimits);
  }

  get core(): ReplicaCore {
    return this.ports.core();
  }

  start(): void {
    this.stop();
    this.stopServing = this.ports.serve();
  }

  stop(): void {
    this.forgetWatches();
    this.stopServing?.();
    this.stopServing = undefined;
  }

  openWatch(opening: WatchOpening): void {
    this.watches.open(opening, this.ports.monotonicMs());
    // Existing events are sent after the reply, so that the client already knows the watch.
    this.deliverSoon();
  }

  closeWatch(watch: string): void {
    this.watches.close(watch);
  }

  askProgress(watch: string): void {
    this.watches.askProgress(watch);
    this.deliverSoon();
  }

  /** A snapshot replaced the store: clients must open their watches again. */
  forgetWatches(): void {
    this.watches.clear();
  }

  /** Sends what was committed since the last call. */
  deliver(): void {
    if (this.stopServing === undefined) return;
    const { monotonicMs, publish } = this.ports;
    for (const delivery of this.watches.deliveries(monotonicMs())) publish(delivery);
  }

  /**
   * Call regularly: sends progress to watches without events, and closes those that are not
   * renewed.
   */
  tick(nowMs: number): void {
    if (this.stopServing === undefined) return;
    this.deliver();
    for (const delivery of this.watches.progress(nowMs, this.core.isIdle))
      this.ports.publish(delivery);
  }

  private deliverSoon(): void {
    this.ports.soon(() => this.tick(this.ports.monotonicMs()));
  }
}
