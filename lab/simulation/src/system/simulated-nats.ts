// A simulated NATS server: delivers messages to subscribers, to one of each queue group, and reports requests without subscribers. Each
// connection can be cut, slow or lossy; while the server is down nothing is delivered.

import type { Message } from '@skein/messaging';
import type { EventQueue } from '../event-queue';
import { SimulatedNetwork, type NetworkConditions } from '../network';
import type { Random } from '../random';
import type { Receiver } from '../place';
import { SubjectMap } from './subject-map';

/** The server's own name in the simulated network. */
export const natsName = 'nats';

/** The result of a request; `nobody` if its subject has no subscribers. */
export type Outcome = Pick<Message, 'data' | 'headers'> | 'nobody';

interface Publication extends Pick<Message, 'subject' | 'data' | 'headers'> {
  readonly kind: 'publication';
  /** The program that waits for the reply, and the number of its request. */
  readonly asker?: { readonly name: string; readonly id: number };
}
interface Reply {
  readonly kind: 'reply';
  readonly id: number;
  readonly to: string;
  readonly outcome: Outcome;
}
/** A message to one program that bypasses subjects, as between replicas of the store. */
interface Direct {
  readonly kind: 'direct';
  readonly to: string;
  readonly run: () => void;
}
type Parcel = Publication | Reply | Direct;

interface Carried {
  readonly parcel: Parcel;
  readonly from: string;
  /** How often the server had been down when this was sent. An outage loses messages on their way. */
  readonly downs: number;
}

export interface Subscriber {
  readonly receiver: Receiver;
  readonly life: number;
  readonly queue: string | undefined;
  readonly take: (publication: Publication) => void;
}

export class SimulatedNats {
  readonly network: SimulatedNetwork<Carried>;
  isDown = false;
  /** Whether the servers of two programs have a route. By default, all share one server. */
  hasRoute = (_one: string, _other: string): boolean => true;
  private downs = 0;
  private readonly subscribers = new SubjectMap<Subscriber>();
  private readonly waiting = new Map<number, (outcome: Outcome) => void>();
  private readonly connectedAt = new Map<string, number>();
  /** Requests already delivered: a repeated one is not delivered again. */
  private readonly routed = new Set<number>();
  private nextId = 1;

  constructor(
    readonly queue: EventQueue,
    readonly random: Random,
    conditions: NetworkConditions,
    /** Called when a program logs an error, for example a handler that throws an unexpected error. */
    readonly onFailure: (message: string) => void,
  ) {
    this.network = new SimulatedNetwork(
      queue,
      random.fork(),
      conditions,
      (to, { parcel, from, downs }) => {
        if (this.isDown || downs !== this.downs) return;
        if (to === natsName) this.route(from, parcel);
        else this.deliver(parcel);
      },
    );
  }

  /** All connections and all messages on their way are lost. */
  goDown(): void {
    this.isDown = true;
    this.downs += 1;
  }

  /** Each program reconnects after a random time. */
  comeUp(programs: readonly string[]): void {
    this.isDown = false;
    for (const name of programs) {
      this.connectedAt.set(name, this.queue.nowMs + this.random.next() * 2_000);
    }
  }

  disconnect(name: string, forMs: number): void {
    this.connectedAt.set(name, this.queue.nowMs + forMs);
  }

  isConnected(name: string): boolean {
    return !this.isDown && (this.connectedAt.get(name) ?? 0) <= this.queue.nowMs;
  }

  /** Whether messages that this program sends now can reach the server. */
  isReachableFrom(name: string): boolean {
    return this.isConnected(name) && !this.network.isCut(name, natsName);
  }

  send(from: string, parcel: Parcel): void {
    if (!this.isConnected(from)) return;
    this.network.send(from, natsName, { parcel, from, downs: this.downs }, streamOf(parcel));
  }

  subscribe(subject: string, subscriber: Subscriber): () => void {
    return this.subscribers.add(subject, subscriber);
  }

  /** Registers a callback for a reply, and returns the number of the request. */
  await(settle: (outcome: Outcome) => void): number {
    const id = this.nextId;
    this.nextId += 1;
    this.waiting.set(id, settle);
    return id;
  }

  forget(id: number): void {
    this.waiting.delete(id);
  }

  private route(from: string, parcel: Parcel): void {
    if (parcel.kind !== 'publication') {
      if (this.hasRoute(from, parcel.to)) this.pass(parcel.to, parcel);
      return;
    }
    const { subject, asker } = parcel;
    if (asker !== undefined) {
      if (this.routed.has(asker.id)) return;
      this.routed.add(asker.id);
    }
    const chosen = this.chosenFor(from, subject);
    if (chosen.length === 0 && asker !== undefined) {
      const { name: to, id } = asker;
      return this.pass(to, { kind: 'reply', id, to, outcome: 'nobody' });
    }
    for (const { receiver, life, take } of chosen) {
      const { name: to } = receiver;
      let isTaken = false;
      const run = (): void => {
        // Events may arrive twice, and receivers must cope with that. Requests are delivered once.
        if (receiver.life !== life || (isTaken && asker !== undefined)) return;
        isTaken = true;
        receiver.whenAwake(() => take(parcel));
      };
      this.pass(to, { kind: 'direct', to, run }, streamOf(parcel));
    }
  }

  /** One subscriber of each queue group, and all subscribers without a group. */
  private chosenFor(from: string, subject: string): Subscriber[] {
    const chosen: Subscriber[] = [];
    const groups = new Map<string, Subscriber[]>();
    for (const subscriber of this.subscribers.matching(subject)) {
      const { receiver, life, queue } = subscriber;
      if (receiver.life !== life) this.subscribers.delete(subscriber);
      else if (!this.isConnected(receiver.name) || !this.hasRoute(from, receiver.name)) continue;
      else if (queue === undefined) chosen.push(subscriber);
      else groups.set(queue, [...(groups.get(queue) ?? []), subscriber]);
    }
    for (const members of groups.values()) chosen.push(this.random.pick(members));
    return chosen;
  }

  private pass(to: string, parcel: Parcel, stream?: string): void {
    if (!this.isConnected(to)) return;
    this.network.send(natsName, to, { parcel, from: natsName, downs: this.downs }, stream);
  }

  private deliver(parcel: Parcel): void {
    if (parcel.kind === 'direct') parcel.run();
    if (parcel.kind === 'reply') this.waiting.get(parcel.id)?.(parcel.outcome);
  }
}

/**
 * Messages of one program on one subject arrive in order, as over a NATS connection. Without that, a watch with many messages would never
 * complete, and the check whether a request was lost could overtake the request.
 */
function streamOf(parcel: Parcel): string | undefined {
  return parcel.kind === 'publication' ? parcel.subject : undefined;
}
