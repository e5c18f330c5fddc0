// Activation of an actor on one replica: holds the actor's key under a lease and renews the lease. The fencing token is the revision that
// created the key. Each transaction of the activation compares it, so a replaced replica commits nothing.

import { keys, SkeinError, undefinedIf, type Compare, type KeyValue } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { tryOr, type Time } from '@skein/basics';
import type { Store } from './store';

export interface ActivationOptions {
  readonly store: Store;
  /** Default: the system clock. */
  readonly time?: Time;
  readonly kind: string;
  readonly id: string;
  /** Name of this replica. It is written into the key for operators, and for callers that look for the actor. */
  readonly replica: string;
  /** The lease is renewed after a third of this time. Default 5 s. */
  readonly ttlMs?: number;
  /** Called once when the activation is lost, but not after `release`. The owner must stop acting immediately. */
  readonly onLost: (reason: ActivationLoss) => void;
}

/** `lease_gone`: the store has no such lease. `not_renewed`: no renewal succeeded in time, so another replica may be active. */
export type ActivationLoss = 'lease_gone' | 'not_renewed';

interface RequestTime {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

export const defaultActivationTtlMs = 5_000;

/** After a failed renewal. Short, because the lease must outlast the election of a leader. */
const renewAgainMs = 50;

export class Activation {
  private cancelRenewal: (() => void) | undefined;
  private isHeld = true;
  private validUntil: number;
  /** The monotonic clock stops while the machine sleeps. The wall clock shows the sleep afterwards. */
  private validUntilWall: number;

  private constructor(
    private readonly options: ActivationOptions,
    private readonly lease: string,
    /** Revision that created the actor's key. Grows with each activation. */
    readonly fencing: number,
    askedAt: RequestTime,
  ) {
    this.validUntil = askedAt.monotonicMs + this.ttlMs;
    this.validUntilWall = askedAt.wallMs + this.ttlMs;
    this.scheduleRenewal();
  }

  /** Activates the actor, also if an earlier process of the same replica holds it. Otherwise returns the replica that holds it. */
  static async take(options: ActivationOptions): Promise<Activation | { heldBy: string }> {
    const { store, time = systemTime, kind, id, replica } = options;
    const { ttlMs = defaultActivationTtlMs } = options;
    const key = keys.actor(kind, id);
    const askedAt = { monotonicMs: time.monotonicMs(), wallMs: time.wallMs() };
    const { lease } = await store.grantLease({ ttlMs });
    const value = JSON.stringify({ replica, at: time.wallMs() });
    const absent = { key, target: 'createRevision', operator: '=', value: 0 } as const;
    const put = { type: 'put', key, value, lease } as const;
    const take = () =>
      store
        .txn({ compare: [absent], success: [put], failure: [{ type: 'range', key }] })
        .catch((thrown: unknown) => {
          if (SkeinError.from(thrown).code !== 'lease_not_found') throw thrown;
          // The client knows nothing of this lease, and would take that code for a final refusal.
          throw new SkeinError('unavailable', 'The store has answered too slowly: try again');
        });
    let taken = await take();
    let holder = holderIn(taken);
    if (holder?.lease !== undefined && replicaOf(holder.value) === replica) {
      // The holder is an earlier process of this replica, which has ended. Do not wait until its lease expires.
      await revoke(store, holder.lease);
      taken = await take();
      holder = holderIn(taken);
    }
    if (taken.succeeded) return new Activation(options, lease, taken.revision, askedAt);
    await store.revokeLease(lease).catch(() => undefined);
    return { heldBy: replicaOf(holder?.value) };
  }

  /** True only while no other replica can be active. False after the wall clock jumps ahead, until the next renewal. */
  get isActive(): boolean {
    const { time, validUntil, validUntilWall } = this;
    return this.isHeld && time.monotonicMs() < validUntil && time.wallMs() < validUntilWall;
  }

  /** Comparison that succeeds only while this activation is current. Each transaction must contain it. */
  fence(): Compare {
    const { kind, id } = this.options;
    const value = this.fencing;
    return { key: keys.actor(kind, id), target: 'createRevision', operator: '=', value };
  }

  /** Ends the activation. Another replica can activate the actor immediately. */
  async release(): Promise<void> {
    if (!this.isHeld) return;
    this.stop();
    await revoke(this.options.store, this.lease);
  }

  private get time(): Time {
    return this.options.time ?? systemTime;
  }

  private get ttlMs(): number {
    return this.options.ttlMs ?? defaultActivationTtlMs;
  }

  /**
   * The activations of a process renew together, so that the leader confirms them with one
   * heartbeat.
   */
  private scheduleRenewal(): void {
    this.cancelRenewal = this.time.after(this.ttlMs / 3, () => void this.renew(), true);
  }

  private async renew(): Promise<void> {
    const askedAt = this.time.monotonicMs();
    const askedAtWall = this.time.wallMs();
    const timeoutMs = Math.max(50, Math.min(this.ttlMs / 3, this.validUntil - askedAt));
    try {
      await this.options.store.keepAlive(this.lease, { timeoutMs });
      this.validUntil = askedAt + this.ttlMs;
      this.validUntilWall = askedAtWall + this.ttlMs;
    } catch (thrown) {
      if (SkeinError.from(thrown).code === 'lease_not_found') return this.lose('lease_gone');
    }
    if (!this.isHeld) return;
    if (this.time.monotonicMs() >= this.validUntil) this.lose('not_renewed');
    else if (this.validUntil >= askedAt + this.ttlMs) this.scheduleRenewal();
    else this.cancelRenewal = this.time.after(renewAgainMs, () => void this.renew());
  }

  private lose(reason: ActivationLoss): void {
    if (!this.isHeld) return;
    this.stop();
    this.options.onLost(reason);
  }

  private stop(): void {
    this.isHeld = false;
    this.cancelRenewal?.();
  }
}

async function revoke(store: Store, lease: string): Promise<void> {
  await store.revokeLease(lease).catch(undefinedIf('lease_not_found'));
}

/** The current holder, if the transaction did not create the key. */
function holderIn({ results }: Awaited<ReturnType<Store['txn']>>): KeyValue | undefined {
  const [result] = results;
  return result?.type === 'range' ? result.kvs[0] : undefined;
}

/** The replica in the value of an activation's key. */
export function replicaOf(value: string | undefined): string {
  const record = tryOr(() => JSON.parse(value ?? '{}') as { replica?: unknown } | null, null);
  return String(record?.replica ?? 'unknown');
}
