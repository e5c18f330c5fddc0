// Makes one of the registry's replicas the active one: takes the activation when no replica has it, serves while it is valid, and tries
// again after losing it. Taking it is a write, which a full store refuses: until it succeeds, the replica answers reads.

import { keys, SkeinError, type Compare } from '@skein/contracts';
import { Activation, replicaOf } from '@skein/store-client';
import type { Needs } from './needs';
import type { FreshView } from './state/fresh-view';

export interface ActiveReplicaOptions extends Needs<'store' | 'time' | 'logger'> {
  readonly replicaId: string;
  readonly ttlMs: number;
  readonly view: Pick<FreshView, 'reached' | 'revision' | 'state'>;
  /** Starts the service and returns an object that stops it. `isActive` is false as soon as another replica may be active. */
  readonly startService: (
    fence: () => Compare,
    isActive: () => boolean,
    onReplaced: (reason: string) => void,
  ) => Promise<Service>;
  /** Starts to answer reads, while no replica can become active. */
  readonly startReading?: () => Service;
}

interface Service {
  close(): Promise<void>;
}

const kind = 'registry';
const id = 'main';
/** Shortest interval of checks while another replica is active. */
const pollMs = 300;
/** The longest one, while the store does not change. */
const idlePollMs = 600_000;

export class ActiveReplica {
  #stopped = false;
  #holding: Promise<void> | undefined;
  #reading: Service | undefined;
  #wake: (() => void) | undefined;

  constructor(private readonly options: ActiveReplicaOptions) {}

  start(): void {
    this.#holding = this.#run();
  }

  /** Stops the service, then releases the activation. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#wake?.();
    await this.#holding;
  }

  async #run(): Promise<void> {
    const { logger } = this.options;
    while (!this.#stopped) {
      try {
        const { revision } = this.options.view;
        const hasServed = await this.#serveIfFree();
        await this.#stopReading();
        if (!hasServed) await this.#standBy(revision);
      } catch (thrown) {
        if (SkeinError.from(thrown).code === 'no_space') this.#startReading();
        else logger.failed('activate this replica', { error: String(thrown) });
        await this.#pause(pollMs);
      }
    }
    await this.#stopReading();
  }

  /**
   * The end of an activation is a new revision, so there is nothing to check before one comes. With
   * a fenced network the checks go on: they keep the store from resting, because the leases of
   * hosts would not outlast the slower election and a change of the registry.
   */
  async #standBy(checkedRevision: number): Promise<void> {
    const { view } = this.options;
    await this.#pause(pollMs);
    const networks = view.state.networks();
    if (networks.some((network) => network.isFencePending ?? network.onHostLoss === 'fence'))
      return;
    void view.reached(checkedRevision + 1, idlePollMs).then(() => this.#wake?.());
    await this.#pause(undefined);
  }

  #startReading(): void {
    if (this.#reading !== undefined) return;
    this.options.logger.warn({}, 'the store is full: this replica answers only reads');
    this.#reading = this.options.startReading?.();
  }

  async #stopReading(): Promise<void> {
    const reading = this.#reading;
    this.#reading = undefined;
    await reading?.close();
  }

  /** Returns false if another replica is active. Otherwise runs the service and returns true when it has ended. */
  async #serveIfFree(): Promise<boolean> {
    const { store, time, replicaId: replica, ttlMs, logger } = this.options;
    const held = await store.get(keys.actor(kind, id));
    if (held !== undefined && replicaOf(held.value) !== replica) return false;
    let lost = false;
    const onLost = (reason: string): void => {
      lost = true;
      logger.warn({ reason }, 'activation lost');
      this.#wake?.();
    };
    const activation = await Activation.take({ store, time, kind, id, replica, ttlMs, onLost });
    if (!(activation instanceof Activation)) return false;
    logger.info({ fencing: activation.fencing }, 'active');
    // With an old view it would send the agents an outdated state.
    while (!(await this.options.view.reached(activation.fencing, pollMs))) {
      if (!lost && !this.#stopped) continue;
      await activation.release().catch(() => undefined);
      return true;
    }
    await this.#stopReading();
    const service = await this.options.startService(
      () => activation.fence(),
      () => activation.isActive,
      onLost,
    );
    while (!lost && !this.#stopped) await this.#pause(undefined);
    await service.close();
    await activation.release().catch((thrown: unknown) => {
      logger.failed('release the activation', { error: String(thrown) });
    });
    return true;
  }

  /** Waits until woken, for `ms` at most if given. */
  #pause(ms: number | undefined): Promise<void> {
    return new Promise((resolve) => {
      const cancel =
        ms === undefined ? undefined : this.options.time.after(ms, () => this.#wake?.());
      this.#wake = () => {
        cancel?.();
        this.#wake = undefined;
        resolve();
      };
      if (this.#stopped) this.#wake();
    });
  }
}
