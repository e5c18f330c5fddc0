// One simulated host: a kernel, and an agent that consists of the production classes on simulated time and messages. The agent can crash
// and restart, and the machine can reboot.

import {
  HeartbeatLoop,
  LeaseGuard,
  Programmer,
  Reconciler,
  Tunnel,
  type Names,
  type ProgramReply,
  type ProgramRequest,
} from '@skein/agent';
import { featureNeeds, type Opinion } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { ServiceTransport } from '@skein/service-boot';
import { createSwim, seededRandom, swimConfig } from '@skein/swim';
import type { Change } from '@skein/kernel';
import type { OverlaySettings } from '@skein/dataplane';
import { HeartbeatController } from '../../../../apps/host-agent/src/membership/heartbeat.controller';
import { ShareController } from '../../../../apps/host-agent/src/share.controller';
import { TunnelController } from '../../../../apps/host-agent/src/tunnel/tunnel.controller';
import type { EventQueue } from '../event-queue';
import { GossipMember, type GossipPacket } from '../gossip-member';
import type { SimulatedNetwork } from '../network';
import { Random } from '../random';
import { serveControllers } from '../serve-controllers';
import type { SimulatedNats } from './simulated-nats';
import { simulatedConversations } from './simulated-transport';
import { statusOf, TunnelDisk } from './host-tunnel';
import { SimulatedKernel, type KernelConditions } from './kernel';
import { Place } from '../place';
import type { KernelPlace } from './reach';

export interface HostWorld {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly nats: SimulatedNats;
  readonly gossip: SimulatedNetwork<GossipPacket>;
  readonly kernelConditions: KernelConditions;
  readonly hosts: ReadonlyMap<string, Host>;
  readonly onRun: () => void;
  readonly observer: HostObserver;
  /** A planted fault: the agent answers a push before it has programmed it. */
  readonly answersEarly: boolean;
}

/** Receives what the checkers need to know of a host. */
export interface HostObserver {
  kernelChanged(host: Host, change: Change | null): void;
  pushed(host: Host, push: ProgramRequest): void;
  programmed(host: Host, push: ProgramRequest, reply: ProgramReply): void;
  repaired(host: Host, kind: string, count: number): void;
}

const reconcileMs = 2_000;
const vxlanPort = 4_789;
export const netnsPrefix = 'skein-';
/** A host whose heartbeats lack the features of its registration is told to register again, and gets no lease. */
const features = [...featureNeeds.map(({ feature }) => feature), 'rest'];

const noNames: Names = {
  withdraw: () => undefined,
  prepare: () => undefined,
  announce: () => undefined,
  withdrawEndpoints: () => undefined,
  announceEndpoints: () => undefined,
  changeServices: () => undefined,
  open: () => Promise.resolve(),
  openAll: () => Promise.resolve(),
  release: () => undefined,
};

export class Host implements KernelPlace {
  readonly id: string;
  readonly vtep: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly place: Place;
  readonly kernel: SimulatedKernel;
  readonly disk: TunnelDisk;
  /** Counts starts of the machine. */
  boots = 1;
  /** Counts how often all its containers ended at once. */
  shifts = 0;
  /** False while the machine is off. */
  isOn = true;
  programmer: Programmer | null = null;
  private gossip: GossipMember | null = null;

  constructor(
    index: number,
    private readonly world: HostWorld,
  ) {
    this.id = `h${index}`;
    this.vtep = `192.0.2.${index}`;
    this.labels = { zone: index % 2 === 0 ? 'even' : 'odd' };
    this.place = new Place(this.id, world.queue, world.random.fork(), world.onRun);
    const clock = {
      monotonicMs: () => world.queue.nowMs,
      wallMs: () => this.place.time.wallMs(),
    };
    this.kernel = new SimulatedKernel(
      world.random.fork(),
      world.kernelConditions,
      clock,
      (change) => world.observer.kernelChanged(this, change),
    );
    this.kernel.statusOf = (peer) => statusOf(this, peer, world.hosts.values());
    this.disk = new TunnelDisk(new Random(index));
  }

  get bootId(): string {
    return `${this.id}-boot-${this.boots}`;
  }

  get settings(): OverlaySettings {
    return { self: this.id, vtep: this.vtep, vxlanPort, netnsPrefix };
  }

  get gossipAddress(): string {
    return `${this.vtep}:7946`;
  }

  startAgent(): void {
    if (this.place.isUp || !this.isOn) return;
    this.place.start();
    this.world.onRun();
    const { time } = this.place;
    const { nats, observer } = this.world;
    const messenger = simulatedConversations(nats, { receiver: this.place, time });
    const { id: hostId, bootId } = this;
    const kernel = this.kernel.portFor(time);
    const common = { kernel, time, logger: silentLogger };
    const { settings } = this;
    const reconciler = new Reconciler({
      ...common,
      settings,
      watch: this.kernel.watch(),
      names: noNames,
    });
    const guard = new LeaseGuard({ ...common, guarded: () => reconciler.guarded });
    const tunnel = new Tunnel({
      ...common,
      hostId,
      netnsPrefix,
      messenger,
      storage: this.disk,
      port: 51_830,
      mtu: () => 1_440,
      onPlan: () => programmer.replan(),
      hasOutdatedRows: () => reconciler.hasOutdatedRows,
    });
    const programmer: Programmer = new Programmer({
      hostId,
      bootId,
      reconcileMs,
      time,
      reconciler,
      tunnel,
      onRepair: ({ kind, count }) => observer.repaired(this, kind, count),
      onProgrammed: () => heartbeats.programmed().then(() => guard.refresh()),
      onGuardMended: () => guard.reopen(),
      logger: silentLogger,
    });
    this.programmer = programmer;
    const shares = new ShareController({ program: (push) => this.program(programmer, push) });
    serveControllers(new ServiceTransport(messenger, hostId), [
      shares,
      new HeartbeatController({ endRest: () => heartbeats.endRest() }),
      new TunnelController(tunnel),
    ]);
    this.startGossip();
    const heartbeats: HeartbeatLoop = new HeartbeatLoop({
      messenger,
      time,
      logger: silentLogger,
      registration: () => ({
        id: hostId,
        name: `host-${hostId}`,
        vtep: this.vtep,
        gossip: this.gossipAddress,
        underlayMtu: 1_500,
        labels: this.labels,
        features,
        bootId,
      }),
      heartbeat: () => ({
        host: hostId,
        bootId,
        features,
        programmed: programmer.programmed.revision,
        digest: programmer.programmed.digest,
        repairs: programmer.repairs,
        ...programmer.listedFaults,
        opinions: this.opinions(),
      }),
      needsLease: () => reconciler.guarded.length > 0,
      onLease: (sentAt, leaseMs) => void guard.granted(sentAt, leaseMs),
      onDismissed: (refusal) => void programmer.withdraw(refusal).catch(() => undefined),
      onRegistered: ({ peers, minRevision }) => {
        programmer.registered(minRevision);
        this.join(peers.map(({ gossip }) => gossip));
      },
    });
    heartbeats.start();
  }

  killAgent(): void {
    this.place.crash();
    this.programmer = null;
    this.gossip = null;
  }

  /** Turns the machine off: the kernel's state and all containers are lost. */
  powerOff(): void {
    this.killAgent();
    this.isOn = false;
    this.kernel.reboot();
  }

  powerOn(): void {
    if (this.isOn) return;
    this.isOn = true;
    this.boots += 1;
    this.startAgent();
  }

  private async program(programmer: Programmer, push: ProgramRequest): Promise<ProgramReply> {
    const { observer, answersEarly } = this.world;
    observer.pushed(this, push);
    const replying = programmer.program(push);
    if (answersEarly) {
      const { revision: programmed, digest } = push;
      const { id: host, bootId } = this;
      return { host, bootId, programmed, digest, snapshotWanted: false, faults: [] };
    }
    const reply = await replying;
    // A part of a split push is answered before anything is programmed.
    if (reply.partsHeld === undefined) observer.programmed(this, push, reply);
    return reply;
  }

  receiveGossip(packet: GossipPacket): void {
    const { life } = this.place;
    this.place.whenAwake(() => {
      if (life === this.place.life) this.gossip?.receive(packet);
    });
  }

  private startGossip(): void {
    const { queue, random, gossip } = this.world;
    const meta = { bootId: this.bootId, tags: {} };
    const self = { name: this.id, address: this.gossipAddress, meta };
    const swim = createSwim(swimConfig('local'), self, seededRandom(random.int(2 ** 32)));
    this.gossip = new GossipMember(swim, this.gossipAddress, {
      nowMs: () => queue.nowMs,
      after: (ms, run) => void this.place.time.after(ms, run),
      send: (to, packet) => gossip.send(this.id, idOfAddress(to), packet),
    });
    this.gossip.start();
  }

  private join(addresses: readonly string[]): void {
    const known = new Set(this.gossip?.swim.members().map(({ address }) => address));
    const others = addresses.filter((each) => !known.has(each));
    if (others.length > 0) this.gossip?.join(others);
  }

  private opinions(): Opinion[] {
    const members = this.gossip?.swim.members() ?? [];
    return members
      .filter(({ name }) => name !== this.id)
      .map(({ name: host, state, incarnation }) => ({ host, state, incarnation }));
  }
}

function idOfAddress(gossipAddress: string): string {
  const [vtep = ''] = gossipAddress.split(':');
  return `h${vtep.split('.').at(-1)}`;
}
