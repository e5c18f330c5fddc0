// What happens to a small cluster: its managers are away for long, hosts lose power or reboot meanwhile, and an operator restores a backup,
// removes a host, rolls a disk back or asks for the address of a stopped container.

import { elapsed } from '@skein/basics';
import {
  createEndpointsContract,
  deleteEndpointContract,
  keys,
  removeHostContract,
  restoredMark,
  stateRoot,
  type KeyValue,
} from '@skein/contracts';
import type { Conversations } from '@skein/messaging';
import type { Store } from '@skein/store-client';
import type { EventQueue } from '../event-queue';
import { Faults, type FaultConditions } from '../faults';
import { calmNetwork, type SimulatedNetwork } from '../network';
import type { Place } from '../place';
import type { Random } from '../random';
import { bare, type CommittedHistory } from '../system/committed';
import type { Host, PeerFrame } from '../system/host';
import type { Service } from '../system/service';
import { natsName, type SimulatedNats } from '../system/simulated-nats';
import type { StoreCluster } from '../system/store-cluster';
import type { Runtime } from './runtime';

export const outageFaultKinds = [
  'managersOff',
  'quorumLost',
  'hostCut',
  'agentCrash',
  'powerCut',
  'powerCutOfAll',
  'cleanReboot',
  'overlayCut',
  'addressWanted',
  'hostRemoved',
  'diskRolledBack',
  'restore',
] as const;
export type OutageFaultKind = (typeof outageFaultKinds)[number];

export interface OutageWorld {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly conditions: FaultConditions<OutageFaultKind>;
  readonly nats: SimulatedNats;
  readonly overlay: SimulatedNetwork<PeerFrame>;
  readonly store: StoreCluster;
  readonly services: readonly Service[];
  readonly runtimes: ReadonlyMap<Host, Runtime>;
  readonly committed: CommittedHistory;
  readonly operator: {
    readonly place: Place;
    readonly messenger: Conversations;
    readonly store: Store;
  };
  readonly trace: (line: string) => void;
  /** The host cannot keep up with the others for this long. */
  readonly disturbed: (host: Host, forMs: number) => void;
  /** Called before its kernel loses everything. */
  readonly turnedOff: (host: Host) => void;
  /** Its saved state says something that the store has taken back. */
  readonly misinformed: (host: Host) => void;
}

/** An outage lasts this many times as long as other faults, so that those happen within it. */
const outageFactor = 8;

export class OutageFaults extends Faults<OutageFaultKind> {
  private backup: readonly KeyValue[] | undefined;
  private readonly diskCopies = new Map<Host, string | undefined>();
  /** The operator's commands that are running. */
  commands = 0;
  private asked = 0;

  constructor(private readonly world: OutageWorld) {
    super(outageFaultKinds, world.queue, world.random, world.conditions);
  }

  private get hosts(): Host[] {
    return [...this.world.runtimes.keys()];
  }

  protected override inject(kind: OutageFaultKind): void {
    const durationMs = this.drawDurationMs();
    const host = this.random.pick(this.hosts);
    this.world.trace(`fault ${kind} of ${host.id} for ${Math.round(durationMs)} ms`);
    switch (kind) {
      case 'managersOff':
        return this.turnManagersOff(durationMs * outageFactor);
      case 'quorumLost':
        return this.crashManagers(2, durationMs * outageFactor);
      case 'hostCut':
        return this.cutFromManagers(host, durationMs * outageFactor);
      case 'agentCrash':
        return this.crashAgent(host, durationMs);
      case 'powerCut':
        return this.cutPower(host, durationMs);
      case 'powerCutOfAll':
        return this.hosts.forEach((each) => this.cutPower(each, this.drawDurationMs()));
      case 'cleanReboot':
        return this.reboot(host, durationMs);
      case 'overlayCut':
        return this.cutOverlay(host, durationMs);
      case 'addressWanted':
        return this.command(() => this.askForKeptAddress());
      case 'hostRemoved':
        return this.command(() => this.remove(host));
      case 'diskRolledBack':
        return this.rollBack(host, durationMs);
      case 'restore':
        return this.command(() => this.restore());
    }
  }

  /** One at a time. A refused command is not repeated. */
  private command(run: () => Promise<unknown>): void {
    if (this.commands > 0) return;
    this.commands += 1;
    void run()
      .catch((thrown: unknown) => this.world.trace(`the operator gives up: ${String(thrown)}`))
      .then(() => (this.commands -= 1));
  }

  private turnManagersOff(durationMs: number): void {
    const { nats, services } = this.world;
    if (nats.isDown) return;
    nats.goDown();
    for (const service of services) service.crash();
    this.crashManagers(3, durationMs);
    this.afterwards(durationMs, () => this.turnManagersOn());
  }

  private turnManagersOn(): void {
    const { nats, services, store } = this.world;
    const names = [...store.members, ...this.hosts].map(({ id }) => id);
    if (nats.isDown) nats.comeUp([...names, ...services.map(({ name }) => name), 'gateway']);
    for (const service of services) service.start();
  }

  private crashManagers(count: number, durationMs: number): void {
    for (const manager of this.world.store.members.slice(0, count).filter(({ isUp }) => isUp)) {
      manager.crash();
      this.afterwards(durationMs, () => void (manager.isUp || manager.start()));
    }
  }

  private cutFromManagers({ id }: Host, durationMs: number): void {
    const { network } = this.world.nats;
    const directions = [[id, natsName] as const, [natsName, id] as const];
    for (const [from, to] of directions) network.cut(from, to);
    this.afterwards(durationMs, () => directions.forEach(([from, to]) => network.heal(from, to)));
  }

  private cutOverlay(host: Host, durationMs: number): void {
    const { overlay, disturbed } = this.world;
    const other = this.random.pick(this.hosts);
    disturbed(host, durationMs);
    overlay.cut(host.id, other.id);
    this.afterwards(durationMs, () => overlay.heal(host.id, other.id));
  }

  private crashAgent(host: Host, durationMs: number): void {
    if (!host.place.isUp) return;
    host.killAgent();
    this.world.disturbed(host, durationMs);
    this.afterwards(durationMs, () => host.startAgent());
  }

  private cutPower(host: Host, durationMs: number): void {
    const { runtimes, turnedOff, disturbed } = this.world;
    const runtime = runtimes.get(host) as Runtime;
    if (!host.isOn) return;
    turnedOff(host);
    host.powerOff();
    // Docker remembers its endpoints, and detaches them after the boot.
    runtime.endAll(this.random.chance(0.5));
    runtime.isShuttingDown = false;
    disturbed(host, durationMs + 500);
    this.afterwards(500 + durationMs, () => host.powerOn());
  }

  /** The runtime stops the containers first, so their endpoints are kept by the store if a manager answers. */
  private reboot(host: Host, durationMs: number): void {
    const runtime = this.world.runtimes.get(host) as Runtime;
    if (!host.isOn) return;
    const { boots } = host;
    runtime.isShuttingDown = true;
    runtime.endAll(false);
    this.world.disturbed(host, 2_000);
    this.afterwards(2_000, () => void (host.boots === boots && this.cutPower(host, durationMs)));
  }

  /** The first time, it only copies the disk. */
  private rollBack(host: Host, durationMs: number): void {
    if (!this.diskCopies.has(host)) return void this.diskCopies.set(host, host.stateDisk.text);
    this.cutPower(host, durationMs);
    host.stateDisk.replace(this.diskCopies.get(host));
    this.diskCopies.delete(host);
    this.world.misinformed(host);
  }

  /** It boots again later, and knows nothing of that. */
  private async remove(host: Host): Promise<void> {
    const { operator, misinformed } = this.world;
    this.cutPower(host, 20_000);
    await elapsed(operator.place.time, 15_000);
    if (host.isOn) return;
    misinformed(host);
    this.cutFromManagers(host, 20_000);
    await operator.messenger.request(removeHostContract, { host: host.id });
  }

  /** For another host, which soon gives it back. */
  private async askForKeptAddress(): Promise<void> {
    const { committed, operator } = this.world;
    const all = [...committed.state.allKept()];
    if (all.length === 0) return;
    const { networkId: network, addresses } = this.random.pick(all);
    const name = `asked-${(this.asked += 1)}`;
    const spec = { host: this.random.pick(this.hosts).id, name, addresses: addresses.map(bare) };
    await operator.messenger.request(createEndpointsContract, { network, endpoints: [spec] });
    await operator.messenger.request(deleteEndpointContract, { network, endpoint: name });
  }

  /** The first time, it only takes the backup. Like `cluster restore`, it replaces the keys and marks the store, at a later revision. */
  private async restore(): Promise<void> {
    const { store, services, operator, trace, nats } = this.world;
    const isState = ({ key, lease }: KeyValue): boolean =>
      lease === undefined && !key.startsWith(keys.actors);
    if (!store.hasLeader || nats.isDown) return;
    const { backup } = this;
    this.backup = backup ? undefined : store.read(stateRoot).kvs.filter(isState);
    if (backup === undefined) return;
    for (const service of services) service.crash();
    try {
      await elapsed(operator.place.time, 1_000);
      const { kvs, revision } = store.read(stateRoot);
      const wanted = new Map(backup.map(({ key, value }) => [key, value]));
      wanted.delete(keys.restored);
      const gone = kvs.filter(
        (kv) => isState(kv) && !wanted.has(kv.key) && kv.key !== keys.restored,
      );
      const { succeeded } = await operator.store.txn({
        compare: [
          {
            key: stateRoot,
            prefix: true,
            target: 'modRevision',
            operator: '<',
            value: revision + 1,
          },
        ],
        success: [
          ...gone.map(({ key }) => ({ type: 'delete', key }) as const),
          ...[...wanted].map(([key, value]) => ({ type: 'put', key, value }) as const),
          ...restoredMark.failure,
        ],
      });
      trace(`the backup is restored: ${succeeded}`);
    } finally {
      if (!nats.isDown) for (const service of services) service.start();
    }
  }

  /** Ends all faults and starts everything that is down. */
  stop(): void {
    this.isOver = true;
    const { nats, overlay, store, runtimes } = this.world;
    this.turnManagersOn();
    nats.network.mendAll();
    overlay.mendAll();
    nats.network.conditions = calmNetwork;
    for (const manager of store.members) if (!manager.isUp) manager.start();
    for (const [host, runtime] of runtimes) {
      runtime.isShuttingDown = false;
      host.powerOn();
      host.startAgent();
    }
  }
}
