// What happens to a small cluster: its managers are away for long, hosts lose power or reboot meanwhile, and an operator restores a backup,
// removes a host, rolls a disk back or asks for the address of a stopped container.

import { elapsed } from '@skein/basics';
import {
  createEndpointsContract,
  deleteEndpointContract,
  drainHostContract,
  removeHostContract,
  type KeyValue,
} from '@skein/contracts';
import { Faults, type FaultConditions } from '../faults';
import { calmNetwork } from '../network';
import { bare } from '../system/committed';
import { natsName } from '../system/simulated-nats';
import { backUp, restore } from './backups';
import type { DockerCluster } from './docker-cluster';
import type { DockerHost } from './docker/docker-host';

export const outageFaultKinds = [
  'managersOff',
  'quorumLost',
  'hostCut',
  'agentCrash',
  'agentAway',
  'drain',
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

/** An outage lasts this many times as long as other faults, so that those happen within it. */
const outageFactor = 8;
/** systemd kills the units that have not stopped by then. */
const shutdownLimitMs = 20_000;

export class OutageFaults extends Faults<OutageFaultKind> {
  private backup: readonly KeyValue[] | undefined;
  private readonly diskCopies = new Map<DockerHost, () => void>();
  /** The operator's commands that are running. */
  commands = 0;
  private asked = 0;

  constructor(
    private readonly world: DockerCluster,
    conditions: FaultConditions<OutageFaultKind>,
  ) {
    super(outageFaultKinds, world.simulation.queue, world.simulation.random.fork(), conditions);
  }

  private get hosts(): DockerHost[] {
    return [...this.world.hosts.values()];
  }

  protected override inject(kind: OutageFaultKind): void {
    const durationMs = this.drawDurationMs();
    const host = this.random.pick(this.hosts);
    this.world.simulation.record(`fault ${kind} of ${host.id} for ${Math.round(durationMs)} ms`);
    switch (kind) {
      case 'managersOff':
        return this.turnManagersOff(durationMs * outageFactor);
      case 'quorumLost':
        return this.crashManagers(2, durationMs * outageFactor);
      case 'hostCut':
        return this.cutFromManagers(host, durationMs * outageFactor);
      case 'agentCrash':
        return this.crashAgent(host, durationMs);
      case 'agentAway':
        return this.crashAgent(host, this.random.between(15_000, 80_000));
      case 'drain':
        return this.drain(host, durationMs * outageFactor);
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
      .catch((thrown: unknown) =>
        this.world.simulation.record(`the operator gives up: ${String(thrown)}`),
      )
      .then(() => (this.commands -= 1));
  }

  private turnManagersOff(durationMs: number): void {
    if (this.world.nats.isDown) return;
    this.world.turnManagersOff();
    this.afterwards(durationMs, () => this.world.turnManagersOn());
  }

  private drain({ id: host }: DockerHost, durationMs: number): void {
    const request = { host, isDraining: true, traffic: this.random.chance(0.7) };
    this.command(() => this.world.operator.messenger.request(drainHostContract, request));
    this.afterwards(durationMs, () => this.endDrains());
  }

  endDrains(): void {
    const { committed, operator } = this.world;
    const drained = this.hosts.filter(({ id }) => committed.state.host(id)?.isDraining);
    const undrain = ({ id: host }: DockerHost): Promise<unknown> =>
      operator.messenger.request(drainHostContract, { host, isDraining: false });
    this.command(() => Promise.all(drained.map(undrain)));
  }

  private crashManagers(count: number, durationMs: number): void {
    for (const manager of this.world.store.members.slice(0, count).filter(({ isUp }) => isUp)) {
      manager.crash();
      this.afterwards(durationMs, () => void (manager.isUp || manager.start()));
    }
  }

  private cutFromManagers({ id }: DockerHost, durationMs: number): void {
    const { network } = this.world.nats;
    const directions = [[id, natsName] as const, [natsName, id] as const];
    for (const [from, to] of directions) network.cut(from, to);
    this.afterwards(durationMs, () => directions.forEach(([from, to]) => network.heal(from, to)));
  }

  private cutOverlay(host: DockerHost, durationMs: number): void {
    const { overlay } = this.world;
    const other = this.random.pick(this.hosts);
    overlay.cut(host.id, other.id);
    this.afterwards(durationMs, () => overlay.heal(host.id, other.id));
  }

  private crashAgent(host: DockerHost, durationMs: number): void {
    if (!host.place.isUp) return;
    host.killAgent();
    this.afterwards(durationMs, () => host.startAgent());
  }

  private cutPower(host: DockerHost, durationMs: number): void {
    if (!host.isOn) return;
    this.world.turnOff(host);
    this.afterwards(500 + durationMs, () => host.powerOn());
  }

  /** A shutdown that has begun ends with a boot, even if the faults stop meanwhile. */
  private reboot(host: DockerHost, durationMs: number): void {
    if (host.engine.state !== 'up') return;
    const { time } = host.engine.options.place;
    const turnOff = (): void => {
      this.cutPower(host, durationMs);
      if (this.isOver) host.powerOn();
    };
    time.after(shutdownLimitMs, turnOff);
    host.shutDown().then(() => time.after(500, turnOff), this.world.fail);
  }

  /** The first time, it only copies the agent's folder. */
  private rollBack(host: DockerHost, durationMs: number): void {
    const putBack = this.diskCopies.get(host);
    if (putBack === undefined) return void this.diskCopies.set(host, host.snapshot());
    this.cutPower(host, durationMs);
    putBack();
    this.diskCopies.delete(host);
    this.world.checkers.misinformed(host);
  }

  /** It boots again later, and knows nothing of that. */
  private async remove(host: DockerHost): Promise<void> {
    const { operator, checkers } = this.world;
    this.cutPower(host, 20_000);
    await elapsed(operator.place.time, 15_000);
    if (host.isOn) return;
    checkers.misinformed(host);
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

  /** The first time, it only takes the backup. */
  private async restore(): Promise<void> {
    const { store, nats } = this.world;
    if (!store.hasLeader || nats.isDown) return;
    const { backup } = this;
    this.backup = backup ? undefined : backUp(this.world);
    if (backup !== undefined) await restore(this.world, backup);
  }

  /** Ends all faults and starts everything that is down. */
  stop(): void {
    this.isOver = true;
    const { nats, overlay } = this.world;
    this.world.turnManagersOn();
    nats.network.mendAll();
    overlay.mendAll();
    nats.network.conditions = calmNetwork;
    for (const host of this.hosts) {
      host.powerOn();
      host.startAgent();
    }
  }
}
