// Writes are done at most once, although etcd does not recognize a repeated one. Each write under way has a slot: a marker key whose
// revision its transaction compares and changes. So of all copies that were sent, only one can run. The markers of a process hang on a
// lease and disappear with it.

import { LeaseService } from '@skein/etcd-protocol';
import { SkeinError } from '@skein/contracts';
import type { Deadline } from '@skein/messaging';
import { every, type Time } from '@skein/basics';
import type { EtcdConnection } from './connection';
import { ownLeaseIdOf } from './lease-ids';
import { markerRoot } from './markers';

/** Much longer than a write is repeated, so that a marker never disappears meanwhile. */
const sessionTtlSeconds = 600;
const renewals = 10;
/** Writes under way at once; etcd commits them together. */
export const maxSlots = 64;

/** Whether nobody renews the session of a marker any more. */
export function isAbandoned(remainingSeconds: number): boolean {
  return remainingSeconds < sessionTtlSeconds * (1 - 3 / renewals);
}

/** The lease of a process's markers. */
export class Session {
  readonly lease: bigint;

  /** `id`: unique for all time, so that the keys of its markers are too. */
  constructor(private readonly id: string) {
    this.lease = ownLeaseIdOf(id);
  }

  /** Slots count from 1. */
  markerKey(slot: number): string {
    return `${markerRoot}${this.id}/${slot}`;
  }
}

export interface Slot {
  readonly index: number;
  session: Session | undefined;
  /** Revision of the marker, as far as known. */
  revision: number;
}

export class WriteSlots {
  #session: Promise<Session> | undefined;
  #cancelRenewal: () => void = () => undefined;
  readonly #free: Slot[] = [];
  readonly #queue = new Set<(slot: Slot) => void>();
  #count = 0;

  constructor(
    private readonly connection: EtcdConnection,
    private readonly time: Time,
    private readonly newId: () => string,
  ) {}

  /** Throws `unavailable` if no slot becomes free in time. */
  async use<Result>(deadline: Deadline, work: (slot: Slot) => Promise<Result>): Promise<Result> {
    const slot = await this.#take(deadline);
    try {
      return await work(slot);
    } finally {
      const [next] = this.#queue;
      if (next === undefined) this.#free.push(slot);
      else next(slot);
    }
  }

  /** The current session; a new one if there is none. */
  session(timeoutMs: number): Promise<Session> {
    this.#session ??= this.#begin(timeoutMs).catch((thrown: unknown) => {
      this.#session = undefined;
      throw thrown;
    });
    return this.#session;
  }

  /** Whether the session has expired, or never was: another one will take its place. */
  async isLost(session: Session, timeoutMs: number): Promise<boolean> {
    const request = { ID: session.lease, keys: false };
    const found = await this.connection.call(LeaseService.leaseTimeToLive, request, timeoutMs);
    if (found.TTL > 0n) return false;
    if ((await this.#session?.catch(() => undefined)) === session) this.#session = undefined;
    return true;
  }

  /** Deletes the markers. Best effort: they expire by themselves. */
  async close(): Promise<void> {
    const session = await this.#session?.catch(() => undefined);
    this.#cancelRenewal();
    if (session === undefined) return;
    const request = { ID: session.lease };
    await this.connection.call(LeaseService.leaseRevoke, request, 1_000).catch(() => undefined);
  }

  #take(deadline: Deadline): Promise<Slot> {
    const slot = this.#free.pop();
    if (slot !== undefined) return Promise.resolve(slot);
    if (this.#count >= maxSlots) return this.#wait(deadline);
    this.#count += 1;
    return Promise.resolve({ index: this.#count, session: undefined, revision: 0 });
  }

  #wait(deadline: Deadline): Promise<Slot> {
    return new Promise((resolve, reject) => {
      const take = (slot: Slot): void => {
        cancel();
        this.#queue.delete(take);
        resolve(slot);
      };
      const cancel = this.time.after(Math.max(0, deadline.remainingMs()), () => {
        this.#queue.delete(take);
        reject(new SkeinError('unavailable', 'Timed out before the write was sent'));
      });
      this.#queue.add(take);
    });
  }

  async #begin(timeoutMs: number): Promise<Session> {
    const session = new Session(this.newId());
    const request = { ID: session.lease, TTL: BigInt(sessionTtlSeconds) };
    await this.connection.call(LeaseService.leaseGrant, request, timeoutMs);
    this.#renew(session);
    return session;
  }

  #renew({ lease }: Session): void {
    this.#cancelRenewal();
    this.#cancelRenewal = every(this.time, (sessionTtlSeconds * 1_000) / renewals, () => {
      this.connection.keepAlive(lease, 5_000).catch(() => undefined);
    });
  }
}
