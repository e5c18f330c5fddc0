// Simulates Docker hosts that go on without managers (P12, P14), with random commands of their
// users, and long outages in which the other faults happen.

import { addSubnetContract, changeNetworkContract } from '@skein/contracts';
import {
  simulate,
  Simulation,
  type SimulationResult,
  type TraceOptions,
  type World,
} from '../simulation';
import { NetworkOwner } from '../system/network-owner';
import { networks, smallNetwork } from '../system/networks';
import { drawSystemConditions } from '../system/options';
import { PolicyOwner } from '../system/policy-owner';
import type { SystemRule } from '../system/rules';
import { DockerCluster } from './docker-cluster';
import { OutageFaults, outageFaultKinds, type OutageFaultKind } from './outage-faults';
import { Users } from './users';

export interface OutageOptions extends TraceOptions {
  /** Simulated time with faults. Default: 90 s. */
  readonly faultMs?: number;
  /** Whether the networks have spares. Default: for even seeds. */
  readonly hasSpares?: boolean;
  /** Default: drawn. */
  readonly faultKinds?: readonly OutageFaultKind[];
}

type Details = Readonly<
  Record<'resumed' | 'fromSavedState' | 'pairs' | 'backends' | 'refused', number>
>;
export type OutageResult = SimulationResult<OutageFaultKind, SystemRule> & Details;

export function simulateOutages(seed: number, options: OutageOptions = {}): Promise<OutageResult> {
  const simulation = new Simulation<SystemRule>(seed, options);
  return simulate(simulation, new Outages(simulation, { hasSpares: seed % 2 === 0, ...options }));
}

/** Containers are created with a manager first. */
const warmUpMs = 8_000;
/**
 * The share of the seeds with a host of 30 containers, and of those with three managers. Both are
 * slow.
 */
const chances = { crowded: 0.12, threeManagers: 0.2 };
const changesOfNewCluster = [{ services: 'auto', spares: 3 }, { spares: 1 }] as const;

class Outages implements World<OutageFaultKind, Details> {
  readonly faultMs: number;
  readonly faults: OutageFaults;
  readonly network: World<OutageFaultKind, Details>['network'];
  private readonly cluster: DockerCluster;
  private readonly people: readonly (NetworkOwner | PolicyOwner | Users)[];

  constructor(
    private readonly simulation: Simulation<SystemRule>,
    private readonly options: OutageOptions,
  ) {
    const { random } = simulation;
    const said = (line: string): void => simulation.record(line);
    const isCrowded = random.chance(chances.crowded);
    const managerCount = random.chance(chances.threeManagers) ? 3 : 1;
    const engines = Array.from({ length: isCrowded ? 2 : random.pick([3, 3, 4]) }, () =>
      random.pick([26, 26, 29] as const),
    );
    const drawn = drawSystemConditions(random.fork(), {});
    said(`${managerCount} managers, Docker ${engines}, loss ${drawn.network.loss.toFixed(3)}`);
    const cluster = new DockerCluster(simulation, { ...drawn, managerCount, engines });
    const { place, messenger } = cluster.operator;
    const { time } = place;
    // Each change of a network makes all hosts plan anew, which costs more than anything else.
    const meanThinkMs = isCrowded ? 12_000 : 4_000;
    const owner = { meanThinkMs, time, messenger, said, onFailure: cluster.fail };
    const moreChanges = options.hasSpares ? changesOfNewCluster : [];
    this.cluster = cluster;
    this.network = cluster.nats.network;
    this.faultMs = options.faultMs ?? 90_000;
    this.people = [
      new NetworkOwner({
        ...owner,
        moreChanges,
        random: random.fork(),
        encrypts: random.chance(0.5),
      }),
      new PolicyOwner({
        ...owner,
        random: random.fork(),
        checker: cluster.checkers.policies,
        answersEarly: false,
      }),
      ...[...cluster.hosts.values()].map(({ engine }, at) => {
        const maxContainers = isCrowded && at === 0 ? 31 : 4;
        return new Users({ engine, time, maxContainers, index: at + 1, random: random.fork() });
      }),
    ];
    const faultKinds = options.faultKinds ?? [
      'managersOff',
      ...outageFaultKinds.filter(() => random.chance(0.5)),
    ];
    this.faults = new OutageFaults(cluster, {
      faultKinds,
      meanFaultGapMs: random.pick([3_000, 6_000]),
      meanFaultMs: 3_000,
    });
  }

  async start(): Promise<void> {
    await this.cluster.start();
    for (const { id: network } of this.options.hasSpares ? networks : []) {
      const request = { network, change: { spares: 2 } };
      // If the request is lost, the network gets its spares from a later change.
      this.cluster.operator.messenger
        .request(changeNetworkContract, request)
        .catch(() => undefined);
    }
    for (const person of this.people) person.work().catch(this.cluster.fail);
    await this.simulation.runFor(warmUpMs);
  }

  async converge(): Promise<void> {
    this.simulation.record('faults stop');
    for (const person of this.people) person.stop();
    this.faults.stop();
    await this.cluster.converge(() => {
      this.faults.endDrains();
      this.makeRoom();
      this.restartUnplugged();
    });
  }

  /** Services get no address in a full network. The operator then adds a subnet. */
  private makeRoom(): void {
    const { state } = this.cluster.committed;
    const { network, addresses } = smallNetwork;
    const services = state.services().flatMap(({ record }) => record ?? []);
    const holders = [...state.endpoints(), ...state.allKept(), ...services].filter(
      (each) => each.networkId === network && each.addresses?.length === 1,
    );
    if (holders.length === addresses) {
      const request = { network, subnet: { cidr: '10.2.3.0/26' } };
      // A request that fails is repeated in the next round.
      this.cluster.operator.messenger.request(addSubnetContract, request).catch(() => undefined);
    }
  }

  /** The operator restarts the containers whose addresses have gone to others. */
  private restartUnplugged(): void {
    const { hosts, checkers } = this.cluster;
    for (const { engine } of hosts.values()) {
      const unplugged = engine.containers.filter(
        ({ run }) => run && checkers.keepsNetwork.unplugged.has(run),
      );
      for (const container of unplugged) void engine.restart(container);
    }
  }

  details(): Details {
    const { keepsRunning, peersFollow, policies } = this.cluster.checkers;
    return { ...keepsRunning.counts, ...peersFollow.counts, refused: policies.refused };
  }
}
