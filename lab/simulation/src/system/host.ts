// One simulated host: a kernel, and the production agent on simulated time and messages. The agent can crash
// and restart, and the machine can reboot.

import {
  Agent,
  loadHostState,
  Mailbox,
  type AgentPorts,
  type LedgerEntry,
  type Names,
  type Part,
  type ProgramReply,
  type ProgramRequest,
  type StatePorts,
} from '@skein/agent';
import { featureNeeds, type Opinion } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { ServiceTransport } from '@skein/service-boot';
import { Swim, seededRandom, swimConfig } from '@skein/swim';
import type { Change } from '@skein/kernel';
import { probeOf, type OverlaySettings } from '@skein/dataplane';
import { KeptEndpointsController } from '../../../../apps/host-agent/src/actor/kept-endpoints.controller';
import { HeartbeatController } from '../../../../apps/host-agent/src/actor/heartbeat.controller';
import { ShareController } from '../../../../apps/host-agent/src/actor/share.controller';
import { AgentStatusController } from '../../../../apps/host-agent/src/status/status.controller';
import { TunnelController } from '../../../../apps/host-agent/src/actor/tunnel.controller';
import type { EventQueue } from '../event-queue';
import { GossipMember, type GossipPacket } from '../gossip-member';
import type { SimulatedNetwork } from '../network';
import { Random } from '../random';
import { serveControllers } from '../serve-controllers';
import type { SimulatedNats } from './simulated-nats';
import { simulatedConversations } from './simulated-transport';
import { StateDisk } from './host-disk';
import { statusOf, TunnelDisk } from './host-tunnel';
import { SimulatedKernel, type KernelConditions } from './kernel';
import { Place } from '../place';
import type { KernelPlace } from './reach';

/** A datagram between the agents of two hosts, inside a network. */
export interface PeerFrame {
  /** The address of the sender's probe. */
  readonly from: string;
  readonly networkId: string;
  readonly bytes: Uint8Array;
}

export interface HostWorld {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly nats: SimulatedNats;
  readonly gossip: SimulatedNetwork<GossipPacket>;
  readonly overlay: SimulatedNetwork<PeerFrame>;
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
  /** The registry asks for the addresses of a stopped container. */
  askedToRelease?(host: Host, endpointId: string): void;
}

const reconcileMs = 2_000;
const vxlanPort = 4_789;
export const netnsPrefix = 'skein-';
/** A host whose heartbeats lack the features of its registration is told to register again, and gets no lease. */
const features = [...featureNeeds.map(({ feature }) => feature)];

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
  readonly probeAddress: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly place: Place;
  readonly kernel: SimulatedKernel;
  readonly disk: TunnelDisk;
  readonly stateDisk: StateDisk;
  /** Counts starts of the machine. */
  boots = 1;
  /** Counts how often all its containers ended at once. */
  shifts = 0;
  /** False while the machine is off. */
  isOn = true;
  agent: Agent | null = null;
  /** The agent's list of its endpoints, which lasts until the next boot. */
  private ledger: Map<string, LedgerEntry> | undefined;
  private gossip: GossipMember | null = null;

  constructor(
    index: number,
    private readonly world: HostWorld,
  ) {
    this.id = `h${index}`;
    this.vtep = `192.0.2.${index}`;
    this.probeAddress = probeOf(this.id).address;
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
    this.stateDisk = new StateDisk(world.random.fork());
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
    const isConnected = (): boolean => nats.isConnected(this.id);
    const state = loadHostState(
      this.statePorts({
        request: (contract, body, options) => messenger.request(contract, body, options),
        get connected() {
          return isConnected();
        },
      }),
    );
    const agent = new Agent(state, this.ports());
    this.agent = agent;
    const releaseKept = (id: string): Promise<boolean> => {
      observer.askedToRelease?.(this, id);
      return agent.endpoints.releaseKept(id);
    };
    // A restored registry reads only the boot from it.
    const boot = { host: this.id, bootId: this.bootId, programmed: 0, digest: '' };
    const status = async () => ({ ...boot, networks: [], repairs: {}, members: [] });
    serveControllers(new ServiceTransport(messenger, this.id), [
      new ShareController({ program: (push) => this.program(agent, push) }),
      new HeartbeatController(agent.heartbeats),
      new TunnelController(state.tunnel),
      new KeptEndpointsController({ releaseKept }),
      new AgentStatusController(agent, { status } as never),
    ]);
    this.startGossip();
    agent.start();
    agent.heartbeats.start();
  }

  protected statePorts(messenger: StatePorts['messenger']): StatePorts {
    const { time } = this.place;
    const endpoints = {
      read: () => this.ledger && new Map(this.ledger),
      write: (entries: ReadonlyMap<string, LedgerEntry>) => void (this.ledger = new Map(entries)),
    };
    return {
      messenger,
      time,
      mailbox: new Mailbox(),
      logger: silentLogger,
      bootId: this.bootId,
      settings: this.settings,
      tunnelPort: 51_830,
      kernel: this.unreliable(this.kernel.portFor(time), ['namespaces', 'read', 'peers', 'apply']),
      underlay: { tunnelMtu: 1_440 },
      files: { tunnel: this.disk, state: this.stateDisk.open(time), endpoints },
      hasSandbox: (path) => this.kernel.sandboxes.has(path),
    };
  }

  protected ports(): AgentPorts {
    const { hosts, overlay, observer } = this.world;
    const send = (networkId: string, address: string, bytes: Uint8Array): void => {
      const to = [...hosts.values()].find(({ probeAddress }) => probeAddress === address)?.id;
      if (to !== undefined)
        overlay.send(this.id, to, { from: this.probeAddress, networkId, bytes });
    };
    return {
      reconcileMs,
      waitsForManager: false,
      watch: this.unreliable(this.kernel.watch(), ['changed', 'release']),
      names: this.unreliable(noNames, [
        'withdraw',
        'prepare',
        'announce',
        'withdrawEndpoints',
        'announceEndpoints',
        'changeServices',
        'release',
      ]),
      peers: { send },
      sealing: { seal: (text) => text, open: (text) => text },
      random: () => 0.5,
      parts: [
        this.unreliable<Part>({}, ['shareChanged', 'kernelProgrammed']),
        {
          registration: () => ({
            name: `host-${this.id}`,
            gossip: this.gossipAddress,
            underlayMtu: 1_500,
            labels: this.labels,
            features,
          }),
          heartbeat: () => ({ features, opinions: this.opinions() }),
          event: (event) => {
            if (event.kind === 'connected') this.join(event.gossip ?? []);
            if (event.kind === 'repaired')
              observer.repaired(this, event.repair.kind, event.repair.count);
          },
        },
      ],
    };
  }

  /** Returns the port with these methods throwing now and then. */
  private unreliable<Port extends object>(port: Port, methods: readonly (keyof Port)[]): Port {
    const { kernelConditions, random } = this.world;
    const throwing = methods.map((name) => [
      name,
      (...args: unknown[]): unknown => {
        const { exception = 0 } = kernelConditions;
        if (exception > 0 && random.next() < exception)
          throw new Error(`${String(name)} has failed`);
        return (port[name] as ((...all: unknown[]) => unknown) | undefined)?.(...args);
      },
    ]);
    return { ...port, ...Object.fromEntries(throwing) };
  }

  killAgent(): void {
    this.place.crash();
    this.agent = null;
    this.gossip = null;
  }

  /** Turns the machine off: the kernel's state and all containers are lost. */
  powerOff(): void {
    this.killAgent();
    this.isOn = false;
    this.ledger = undefined;
    this.stateDisk.losePower();
    this.kernel.reboot();
  }

  powerOn(): void {
    if (this.isOn) return;
    this.isOn = true;
    this.boots += 1;
    this.startAgent();
  }

  private async program({ pushes }: Agent, push: ProgramRequest): Promise<ProgramReply> {
    const { observer, answersEarly } = this.world;
    observer.pushed(this, push);
    const replying = pushes.program(push);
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

  /** Only a host that has the network gets its frames. */
  receiveFrame({ from, networkId, bytes }: PeerFrame): void {
    const { agent } = this;
    const vni = agent?.state.current.share.networks.find(({ id }) => id === networkId)?.vni;
    if (agent === null || !this.kernel.networks.includes(`${netnsPrefix}${vni}`)) return;
    this.place.whenAwake(() => agent.state.mailbox.post({ kind: 'frame', networkId, from, bytes }));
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
    const swim = new Swim(swimConfig('local'), self, seededRandom(random.int(2 ** 32)));
    this.gossip = new GossipMember(swim, this.gossipAddress, {
      nowMs: () => queue.nowMs,
      after: (ms, run) => void this.place.time.after(ms, run),
      send: (to, packet) => gossip.send(this.id, idOfAddress(to), packet),
      stepped: ({ events }) => {
        if (events.some((event) => 'member' in event))
          this.agent?.state.mailbox.post({ kind: 'membersChanged' });
      },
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
