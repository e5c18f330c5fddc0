// All checkers of the simulated system, and which of them sees which event. They draw no random numbers.

import type { RevisionEvents } from '@skein/contracts';
import { isTunnelNetns, type Change } from '@skein/kernel';
import type { Simulation } from '../../simulation';
import type { CommittedHistory } from '../committed';
import { netnsPrefix, type Host } from '../host';
import type { SystemRule } from '../rules';
import type { Workloads } from '../workloads';
import { Activations } from './activations';
import { Admission } from './admission';
import { Authority } from './authority';
import { DataPlane } from './data-plane';
import { HeldAddresses } from './held-addresses';
import { KeptWrites } from './kept-writes';
import { NeedToKnow } from './need-to-know';
import { NoClearFrames } from './no-clear-frames';
import { OneHolder } from './one-holder';
import { Policies } from './policies';
import { Reachability } from './reachability';
import { ServiceAddresses } from './service-addresses';

interface CheckedSystem {
  readonly simulation: Simulation<SystemRule>;
  readonly committed: CommittedHistory;
  readonly hosts: ReadonlyMap<string, Host>;
  readonly restMs: number;
  /** Created after the checkers. */
  readonly workloads: () => Workloads;
}

/** Time in which a running agent finds and repairs manual changes of its kernel. */
const repairMs = 10_000;

export class SystemCheckers {
  readonly policies: Policies;
  readonly authority: Authority;
  readonly dataPlane: DataPlane;
  private readonly oneHolder: OneHolder;
  private readonly admission: Admission;
  readonly activations: Activations;
  private readonly heldAddresses: HeldAddresses;
  private readonly serviceAddresses: ServiceAddresses;
  readonly keptWrites: KeptWrites;
  readonly needToKnow: NeedToKnow;
  readonly noClearFrames: NoClearFrames;
  readonly reachability: Reachability;
  private readonly harmedAt = new Map<string, number>();
  /** When an agent must have repaired manual changes of its kernel, measured in the time that the agent was running. */
  private readonly repairedBy = new Map<string, number>();

  constructor(private readonly system: CheckedSystem) {
    const { simulation, committed, hosts, restMs, workloads } = system;
    const { queue, violations } = simulation;
    this.admission = new Admission(violations, committed);
    this.activations = new Activations(violations);
    this.oneHolder = new OneHolder(violations, committed, () => hosts.values());
    this.heldAddresses = new HeldAddresses(violations, committed, {
      nowMs: () => queue.nowMs,
      restMs,
      requestOf: (name) => workloads().byName(name)?.attachOptions,
    });
    this.serviceAddresses = new ServiceAddresses(violations, committed);
    this.authority = new Authority(violations, committed, hosts);
    this.keptWrites = new KeptWrites(violations, committed, (id) => {
      simulation.record(`${id} is reclaimed`);
      workloads().reclaimed(id);
    });
    this.needToKnow = new NeedToKnow(violations, committed);
    this.noClearFrames = new NoClearFrames(violations, committed, hosts);
    this.reachability = new Reachability(violations, committed, hosts, (host, atMs) =>
      this.isHarmedSince(host, atMs),
    );
    this.dataPlane = new DataPlane(
      violations,
      hosts,
      (sandbox) => workloads().bySandbox(sandbox)?.state === 'live',
      (netns) => this.isFenced(netns),
    );
    this.policies = new Policies(violations, committed, hosts, (id) => this.mayBeHarmed(id));
  }

  /** Called after each revision, when the history has it. */
  took(revision: RevisionEvents): void {
    const { oneHolder, heldAddresses, serviceAddresses, admission, activations } = this;
    for (const checker of [oneHolder, heldAddresses, serviceAddresses, admission, activations]) {
      checker.took(revision);
    }
    this.keptWrites.took();
    this.noClearFrames.took();
    this.policies.took(revision);
  }

  kernelChanged(host: Host, change: Change | null): void {
    this.oneHolder.kernelChanged(host, change);
    this.authority.kernelChanged(host, change);
    this.noClearFrames.look(host);
    if (change === null) return;
    const { object } = change;
    if (isTunnelNetns(object.netns)) this.dataPlane.look();
    if (object.kind !== 'port' || object.isUp) return;
    // P10 comes before P4: an agent sets ports down while its kernel refuses the chains of `deny`.
    const networkId = this.system.committed.networkIdOf(object.netns, netnsPrefix) ?? '';
    if (this.policies.isUnenforced(host, object.netns, networkId)) this.dataPlane.harmed(host.id);
  }

  harmed(host: Host): void {
    this.harmedAt.set(host.id, this.system.simulation.queue.nowMs);
    this.repairedBy.set(host.id, host.place.awakeMs + repairMs);
    this.dataPlane.harmed(host.id);
    this.policies.harmed(host.id);
  }

  mayBeHarmed(hostId: string): boolean {
    return (this.system.hosts.get(hostId)?.place.awakeMs ?? 0) < (this.repairedBy.get(hostId) ?? 0);
  }

  private isHarmedSince(hostId: string, atMs: number): boolean {
    return (this.harmedAt.get(hostId) ?? -Infinity) >= atMs;
  }

  private isFenced(netns: string): boolean {
    const id = this.system.committed.networkIdOf(netns, netnsPrefix);
    return this.system.committed.state.network(id ?? '')?.onHostLoss === 'fence';
  }
}
