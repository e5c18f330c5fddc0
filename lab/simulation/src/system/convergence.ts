// The second phase of a run: faults stop, and within a bounded time requests must be answered, hosts be up, kernels match the committed
// state, no addresses leak, and the audit find nothing.

import { auditFindings, auditStateOf } from '@skein/audit';
import { stateRoot } from '@skein/contracts';
import type { CalmSystem } from './calm';
import { misbalanced } from './checkers/balancing';
import { lostBetween, pluggedOn } from './reach';
import { Serving } from './serving';

/** Time until requests are answered, hosts are up and kernels are correct. */
const settleMs = 90_000;
/** Time until the leftovers of failed attaches are cleaned up. */
const sweepMs = 60_000;
const stepMs = 500;
/** Longer, since the audit reads the whole state. */
const sweepStepMs = 3_000;

export class Convergence {
  constructor(private readonly world: CalmSystem) {}

  async run(): Promise<void> {
    if (!(await this.until(() => this.unsettled(), settleMs))) return;
    await new Serving(this.world).serve();
    if (!(await this.until(() => this.unsettled(), settleMs))) return;
    if (!(await this.until(() => this.leaks(), sweepMs, sweepStepMs))) return;
    this.audit();
    const differences = this.world.store.differences();
    if (differences.length > 0) {
      this.world.simulation.violations.report('P3', `replicas differ: ${differences.join('; ')}`);
    }
  }

  private async until(
    whatIsWrong: () => string[],
    withinMs: number,
    everyMs = stepMs,
  ): Promise<boolean> {
    const { simulation } = this.world;
    const { queue, violations } = simulation;
    const endMs = queue.nowMs + withinMs;
    for (;;) {
      if (!violations.isClean) return false;
      const wrong = whatIsWrong();
      if (wrong.length === 0) return true;
      if (queue.nowMs >= endMs) {
        const shown = wrong.slice(0, 6).join('; ');
        violations.report('liveness', `${withinMs} ms after the last fault: ${shown}`);
        return false;
      }
      await simulation.runFor(everyMs);
    }
  }

  private unsettled(): string[] {
    const { workloads, store, hosts, committed, authority } = this.world;
    const wrong: string[] = [];
    if (!store.hasLeader) wrong.push('there is no leader');
    for (const { name, state } of workloads.containers) {
      if (state !== 'live' && state !== 'gone') wrong.push(`${name} is ${state}`);
    }
    for (const host of hosts) {
      const record = committed.state.host(host.id);
      const isUp = record?.state === 'up' && record.bootId === host.bootId;
      if (!isUp) wrong.push(`${host.id} is ${record?.state ?? 'unknown'} in ${record?.bootId}`);
      if (record?.isDraining === true) wrong.push(`${host.id} is drained`);
      if (record?.tunnel?.isRotationDue ?? record?.tunnel?.keys[1])
        wrong.push(`${host.id} rotates`);
      wrong.push(...authority.differences(host), ...misbalanced(host, committed));
    }
    for (const { name, encryptionStage } of committed.state.networks()) {
      if (encryptionStage !== undefined) wrong.push(`${name} is in the stage ${encryptionStage}`);
    }
    wrong.push(...this.silentPairs(), ...this.world.policies.differences());
    const wanted = new Set(workloads.alive.map(({ endpointId }) => endpointId));
    for (const { id, name } of committed.state.endpoints()) {
      if (!wanted.has(id)) wrong.push(`endpoint ${id} (${name}) has no container`);
    }
    for (const { name, endpointId } of workloads.alive) {
      if (committed.state.endpoint(endpointId ?? '') === undefined)
        wrong.push(`${name} has lost its endpoint`);
    }
    return wrong;
  }

  private silentPairs(): string[] {
    const { hosts, workloads } = this.world;
    const byId = new Map(hosts.map((host) => [host.id, host]));
    const sandboxes = new Set(workloads.alive.map(({ sandbox }) => sandbox));
    const live = hosts.flatMap(pluggedOn).filter(({ sandbox }) => sandboxes.has(sandbox));
    const unplugged = workloads.alive.length - live.length;
    const lost = live.flatMap((from) =>
      live
        .filter((to) => to !== from && to.netns === from.netns)
        .flatMap((to) => lostBetween(byId, from, to) ?? []),
    );
    return unplugged === 0 ? lost : [...lost, `${unplugged} containers are not plugged in`];
  }

  /** Addresses that are held without an endpoint. */
  private leaks(): string[] {
    return this.findings().map(({ kind, message }) => `${kind}: ${message}`);
  }

  private audit(): void {
    for (const { kind, message } of this.findings()) {
      this.world.simulation.violations.report('audit', `${kind}: ${message}`);
    }
  }

  private findings(): ReturnType<typeof auditFindings> {
    const { store, wallMs } = this.world;
    const { kvs, revision } = store.read(stateRoot);
    return auditFindings(auditStateOf([...kvs], revision), { now: wallMs(), graceMs: 0 });
  }
}
