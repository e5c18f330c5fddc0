// Injects each kind of fault into the whole system, and ends it.

import type { EtcdCluster } from '../etcd/etcd-cluster';
import type { EventQueue } from '../event-queue';
import { Faults } from '../faults';
import type { GossipPacket } from '../gossip-member';
import { calmNetwork, type SimulatedNetwork } from '../network';
import type { Place } from '../place';
import type { Random } from '../random';
import type { Host } from './host';
import type { KernelConditions } from './kernel';
import { changeByHand } from './manual-changes';
import { natsName, type SimulatedNats } from './simulated-nats';
import type { Operator } from './operator';
import { allFaultKinds, type SystemConditions, type SystemFaultKind } from './options';
import type { Service } from './service';
import type { StoreMember } from './store-cluster';

export interface SystemFaultWorld {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly conditions: SystemConditions;
  readonly nats: SimulatedNats;
  readonly gossip: SimulatedNetwork<GossipPacket>;
  readonly managers: readonly StoreMember[];
  /** Absent if the store is Skein's managers. */
  readonly etcd: EtcdCluster | undefined;
  readonly registries: readonly Service[];
  readonly ipams: readonly Service[];
  readonly hosts: readonly Host[];
  readonly kernelConditions: Pick<KernelConditions, 'refusal' | 'exception'>;
  readonly trace: (line: string) => void;
  /** The kernel was changed by something other than its agent. */
  readonly harmed: (host: Host) => void;
  readonly allEnded: (host: Host) => void;
  readonly operator: Operator;
  /** Adds a subnet to a network that is in use. */
  readonly addSubnet: () => void;
}

export class SystemFaults extends Faults<SystemFaultKind> {
  private readonly drained = new Set<Host>();
  private readonly retired = new Set<Host>();

  constructor(private readonly world: SystemFaultWorld) {
    super(allFaultKinds, world.queue, world.random, world.conditions);
  }

  protected override inject(kind: SystemFaultKind): void {
    const { random, managers, registries, ipams, hosts, trace } = this.world;
    const durationMs = this.drawDurationMs();
    const host = random.pick(hosts);
    const manager = random.pick(managers);
    const registry = this.activeOrAny(registries);
    const ipam = random.pick(ipams);
    trace(`fault ${kind} for ${Math.round(durationMs)} ms`);
    switch (kind) {
      case 'managerCrash':
        return this.crashManager(manager, durationMs);
      case 'managerPause':
        return this.pause(manager, durationMs);
      case 'managerCut':
        return this.cut(manager.id, durationMs);
      case 'managerDiskStall':
        return manager.disk.stall(durationMs);
      case 'registryCrash':
        return this.crash(registry, durationMs);
      case 'registryPause':
        return this.pause(registry.place, durationMs * random.pick([1, 3]));
      case 'registryCut':
        return this.cut(registry.name, durationMs);
      case 'ipamCrash':
        return this.crash(ipam, durationMs);
      case 'ipamPause':
        return this.pause(ipam.place, durationMs * random.pick([1, 3]));
      case 'ipamCut':
        return this.cut(ipam.name, durationMs);
      case 'subnetAdded':
        return this.world.addSubnet();
      case 'agentCrash':
        return this.crashAgent(host, durationMs * random.pick([0, 1, 4]));
      case 'agentPause':
        return this.pause(host.place, durationMs);
      case 'agentCut':
        return this.cut(host.id, durationMs * random.pick([1, 3]));
      case 'hostReboot':
        return this.reboot(host, durationMs);
      case 'hostLost':
        return this.lose(host, durationMs);
      case 'hostDrained':
        return this.drain(host, durationMs * 2);
      case 'hostRetired':
        return void this.retire(host);
      case 'natsDown':
        return this.natsDown(Math.min(durationMs, 6_000));
      case 'gossipLoss':
        return this.loseGossip(durationMs);
      case 'gossipCut':
        return this.cutGossip(host, durationMs);
      case 'clockJump':
        return this.jumpClock();
      case 'kernelChangedByHand':
        return this.changeByHand(host);
      case 'kernelRefuses':
        return this.refuse(durationMs);
      case 'etcdCompacted':
        return this.world.etcd?.compact();
      case 'etcdFull':
        return this.fill(durationMs);
      case 'etcdLeaderMoved':
        return this.world.etcd?.moveLeader();
      case 'etcdConnectionLost':
        return this.world.etcd?.breakConnection();
    }
  }

  private fill(durationMs: number): void {
    const { etcd } = this.world;
    if (etcd === undefined) return;
    etcd.state.isFull = true;
    this.afterwards(durationMs, () => (etcd.state.isFull = false));
  }

  private activeOrAny(services: readonly Service[]): Service {
    const { random } = this.world;
    const active = services.filter(({ isActive }) => isActive());
    return active.length > 0 && random.chance(0.7) ? random.pick(active) : random.pick(services);
  }

  private crashManager(manager: StoreMember, durationMs: number): void {
    if (!manager.isUp) return;
    manager.crash();
    this.afterwards(durationMs, () => {
      if (!manager.isUp) manager.start();
    });
  }

  private crash(service: Service, durationMs: number): void {
    if (!service.place.isUp) return;
    service.crash();
    this.afterwards(durationMs, () => service.start());
  }

  private crashAgent(host: Host, durationMs: number): void {
    if (!host.place.isUp) return;
    host.killAgent();
    this.afterwards(durationMs, () => host.startAgent());
  }

  private reboot(host: Host, durationMs: number): void {
    if (!host.isOn) return;
    this.turnOff(host);
    this.afterwards(500 + durationMs, () => host.powerOn());
  }

  private turnOff(host: Host): void {
    host.powerOff();
    this.world.harmed(host);
    this.world.allEnded(host);
  }

  private drain(host: Host, durationMs: number): void {
    if (this.drained.has(host)) return;
    const { operator } = this.world;
    this.drained.add(host);
    void operator.drain(host, true);
    this.afterwards(durationMs, () => this.undrain(host));
  }

  private undrain(host: Host): void {
    this.drained.delete(host);
    void this.world.operator.drain(host, false);
  }

  /** Ends the host's containers, stops its agent and removes the host. Later the same boot of the host is admitted again. */
  private async retire(host: Host): Promise<void> {
    const { hosts, harmed, allEnded, operator } = this.world;
    if (!host.place.isUp || hosts.filter(({ place }) => place.isUp).length < 3) return;
    this.retired.add(host);
    host.killAgent();
    harmed(host);
    allEnded(host);
    await operator.remove(host, () => !host.place.isUp);
    host.startAgent();
    await operator.readmit(host);
  }

  private lose(host: Host, durationMs: number): void {
    const { hosts, random, operator } = this.world;
    if (!host.isOn || hosts.filter(({ isOn }) => isOn).length < 3) return;
    this.turnOff(host);
    this.afterwards(8_000 + durationMs, () => {
      if (!host.isOn && random.chance(0.7)) void operator.remove(host, () => !host.isOn);
    });
    this.afterwards(12_000 + durationMs * 2, () => host.powerOn());
  }

  /** Cuts one direction, or both. */
  private cut(name: string, durationMs: number): void {
    const { nats, random } = this.world;
    const ways = random.pick([['in'], ['out'], ['in', 'out']] as const);
    const [heals, { network }] = [[] as (() => void)[], nats];
    for (const way of ways) {
      const [from, to] = way === 'in' ? [natsName, name] : [name, natsName];
      network.cut(from, to);
      heals.push(() => network.heal(from, to));
    }
    this.afterwards(durationMs, () => heals.forEach((heal) => heal()));
  }

  private natsDown(durationMs: number): void {
    const { nats } = this.world;
    if (nats.isDown) return;
    nats.goDown();
    this.afterwards(durationMs, () => nats.comeUp(this.names()));
  }

  private names(): string[] {
    const { managers, registries, ipams, hosts } = this.world;
    const services = [...registries, ...ipams].map(({ name }) => name);
    return [...managers.map(({ id }) => id), ...services, ...hosts.map(({ id }) => id), 'gateway'];
  }

  private loseGossip(durationMs: number): void {
    const { gossip, conditions, random } = this.world;
    gossip.conditions = { ...conditions.gossip, loss: 0.3 + random.next() * 0.5 };
    this.afterwards(durationMs, () => (gossip.conditions = conditions.gossip));
  }

  private cutGossip(host: Host, durationMs: number): void {
    const { gossip, hosts, random } = this.world;
    const others = hosts.filter((other) => other !== host && random.chance(0.7));
    const isOneWay = random.chance(0.5);
    const pairs = others.flatMap((other) =>
      isOneWay
        ? [[host, other]]
        : [
            [host, other],
            [other, host],
          ],
    );
    for (const [from, to] of pairs) gossip.cut(from?.id ?? '', to?.id ?? '');
    this.afterwards(durationMs, () => {
      for (const [from, to] of pairs) gossip.heal(from?.id ?? '', to?.id ?? '');
    });
  }

  private jumpClock(): void {
    const { random, hosts, registries, ipams, managers } = this.world;
    const byMs = (random.next() - 0.5) * random.pick([2_000, 60_000, 7_200_000]);
    const others = [...hosts, ...registries, ...ipams].map(({ place }) => place);
    random
      .pick<Pick<Place, 'jumpWallClock'>>(random.chance(0.2) ? managers : others)
      .jumpWallClock(byMs);
  }

  private changeByHand(host: Host): void {
    const { random, harmed, trace } = this.world;
    const done = changeByHand(host.kernel, random);
    if (done === null) return;
    trace(`${host.id}: ${done}`);
    harmed(host);
  }

  private refuse(durationMs: number): void {
    const { kernelConditions, random } = this.world;
    const how = random.pick(['refusal', 'exception'] as const);
    kernelConditions[how] = random.pick([0.05, 0.2]);
    this.afterwards(durationMs, () => (kernelConditions[how] = 0));
  }

  /** Ends all faults and starts everything that is down. */
  stop(): void {
    this.isOver = true;
    const { nats, gossip, managers, registries, ipams, hosts, kernelConditions, operator } =
      this.world;
    if (this.world.etcd !== undefined) this.world.etcd.state.isFull = false;
    if (nats.isDown) nats.comeUp(this.names());
    nats.network.mendAll();
    gossip.mendAll();
    nats.network.conditions = calmNetwork;
    gossip.conditions = calmNetwork;
    kernelConditions.refusal = kernelConditions.exception = 0;
    for (const manager of managers) {
      manager.disk.recover();
      if (!manager.isUp) manager.start();
      else if (manager.isPaused) manager.resume();
    }
    for (const service of [...registries, ...ipams]) {
      service.start();
      service.place.resume();
    }
    for (const host of hosts) {
      host.powerOn();
      host.startAgent();
      host.place.resume();
    }
    for (const host of this.drained) this.undrain(host);
    for (const host of this.retired) void operator.readmit(host);
  }
}
