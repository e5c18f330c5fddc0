// SWIM members in one process, on simulated time and a lossy network, with stalls and kills. Reports each member's events.

import {
  Swim,
  seededRandom,
  swimFrameBytes,
  type Member,
  type SwimConfig,
  type SwimEffects,
  type SwimEvent,
} from '@skein/swim';
import { GossipMember, type GossipPacket } from '../gossip-member';
import { calmNetwork, SimulatedNetwork, type NetworkConditions } from '../network';
import type { Random } from '../random';
import type { Simulation } from '../simulation';

/**
 * `process`: the member does not run at all. `messages`: it runs, but receives and sends nothing. `sockets`: its loops are blocked in
 * sending and receiving, as in Lifeguard's experiment: each sends one more message, late, and only suspicion timers continue.
 */
export type StallKind = 'process' | 'messages' | 'sockets';

interface Place {
  readonly name: string;
  readonly address: string;
  gossip: GossipMember;
  state: 'running' | 'killed' | StallKind;
  inbox: GossipPacket[];
  outbox: (() => void)[];
}

export interface SwimClusterOptions {
  readonly memberCount: number;
  readonly config: SwimConfig;
  readonly network?: Partial<NetworkConditions>;
}

export interface ObservedEvent {
  readonly atMs: number;
  readonly observer: string;
  readonly event: SwimEvent;
}

export class SwimCluster {
  readonly random: Random;
  readonly datagrams: SimulatedNetwork<GossipPacket>;
  packetsSent = 0;
  bytesSent = 0;
  /** Incarnations that other members reported but the member itself never had. */
  readonly forgedIncarnations: string[] = [];
  onEvent: (observed: ObservedEvent) => void = () => undefined;
  readonly #config: SwimConfig;
  readonly #streams: SimulatedNetwork<GossipPacket>;
  readonly #places = new Map<string, Place>();
  readonly #byAddress = new Map<string, Place>();
  /** Highest incarnation that each member itself has had, over all its runs. */
  readonly #incarnations = new Map<string, number>();

  constructor(
    readonly simulation: Simulation,
    options: SwimClusterOptions,
  ) {
    const { queue, random } = simulation;
    this.#config = options.config;
    this.random = random;
    const conditions = { ...calmNetwork, isOrdered: false, maxDelayMs: 3, ...options.network };
    const deliver = (to: string, packet: GossipPacket): void => this.#arrive(to, packet);
    const streamConditions = { ...conditions, loss: 0, duplication: 0, isOrdered: true };
    this.datagrams = new SimulatedNetwork(queue, random.fork(), conditions, deliver);
    this.#streams = new SimulatedNetwork(queue, random.fork(), streamConditions, deliver);
    for (let index = 0; index < options.memberCount; index += 1) this.#add(index);
    for (const name of this.names) this.#start(name);
  }

  get names(): string[] {
    return [...this.#places.keys()];
  }

  members(name: string): readonly Member[] {
    return this.#place(name).gossip.swim.members();
  }

  localHealth(name: string): number {
    return this.#place(name).gossip.swim.localHealth;
  }

  stateOf(name: string): 'running' | 'killed' | StallKind {
    return this.#place(name).state;
  }

  stall(name: string, kind: StallKind): void {
    const place = this.#place(name);
    if (place.state === 'running') place.state = kind;
  }

  /** Like an event loop after a pause: first the late timer, then unread packets, then unsent ones. */
  resume(name: string): void {
    const place = this.#place(name);
    if (place.state === 'running' || place.state === 'killed') return;
    const wasBlocked = place.state === 'sockets';
    place.state = 'running';
    // Blocked sends go first. Blocked loops continue even if no timer is due.
    if (wasBlocked) for (const send of place.outbox.splice(0)) send();
    const { gossip } = place;
    if (wasBlocked || gossip.swim.wakeAtMs <= this.simulation.queue.nowMs) gossip.tick();
    for (const packet of place.inbox.splice(0)) gossip.receive(packet);
    for (const send of place.outbox.splice(0)) send();
    gossip.schedule();
  }

  kill(name: string): void {
    const place = this.#place(name);
    place.state = 'killed';
    place.inbox = [];
    place.outbox = [];
  }

  /** Restarts a killed member with only its name and address. */
  restart(name: string): void {
    const place = this.#place(name);
    place.gossip.end();
    place.gossip = this.#create(place.name, place.address);
    place.state = 'running';
    this.#start(name);
  }

  #add(index: number): void {
    const name = `m${index}`;
    const address = `10.0.${index >> 8}.${index & 255}:7946`;
    const gossip = this.#create(name, address);
    const place: Place = { name, address, gossip, state: 'running', inbox: [], outbox: [] };
    this.#places.set(name, place);
    this.#byAddress.set(address, place);
  }

  #create(name: string, address: string): GossipMember {
    const { queue } = this.simulation;
    const bootId = `${name}-at-${Math.round(queue.nowMs)}`;
    const random = seededRandom(this.random.int(2 ** 32));
    const self = { name, address, meta: { bootId, tags: {} } };
    const swim = new Swim(this.#config, self, random);
    return new GossipMember(swim, address, {
      nowMs: () => queue.nowMs,
      after: (ms, run) => queue.after(ms, run),
      send: (to, packet) => this.#post(this.#place(name), to, packet),
      stepped: ({ events }) => this.#stepped(name, swim.self.incarnation, events),
      isRunning: () => !['killed', 'process'].includes(this.#place(name).state),
      isBlocked: () => this.#place(name).state === 'sockets',
    });
  }

  #start(name: string): void {
    const { gossip } = this.#place(name);
    gossip.start();
    gossip.join(['m0', 'm1'].map((seed) => this.#place(seed).address));
  }

  #stepped(name: string, incarnation: number, events: SwimEffects['events']): void {
    const highest = this.#incarnations.get(name) ?? 0;
    if (incarnation > highest) this.#incarnations.set(name, incarnation);
    for (const event of events) this.#observe(name, event);
  }

  /** Records incarnations that the member itself never had. */
  #observe(observer: string, event: SwimEvent): void {
    if ('member' in event) {
      const highest = this.#incarnations.get(event.member.name) ?? 0;
      if (event.member.incarnation > highest) {
        this.forgedIncarnations.push(
          `${observer} knows ${event.member.name}@${event.member.incarnation}`,
        );
      }
    }
    this.onEvent({ atMs: this.simulation.queue.nowMs, observer, event });
  }

  #post(place: Place, to: string, packet: GossipPacket): void {
    this.packetsSent += 1;
    this.bytesSent += swimFrameBytes(packet.messages);
    const receiver = this.#byAddress.get(to);
    if (receiver === undefined) return;
    const network = packet.via === 'datagram' ? this.datagrams : this.#streams;
    const send = (): void => network.send(place.name, receiver.name, packet);
    if (place.state === 'running') send();
    else place.outbox.push(send);
  }

  #arrive(to: string, packet: GossipPacket): void {
    const place = this.#place(to);
    if (place.state === 'running') place.gossip.receive(packet);
    else if (place.state !== 'killed') place.inbox.push(packet);
  }

  #place(name: string): Place {
    const place = this.#places.get(name);
    if (place === undefined) throw new Error(`unknown member ${name}`);
    return place;
  }
}
