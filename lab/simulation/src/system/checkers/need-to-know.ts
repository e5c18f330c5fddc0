// P5: a host receives only the state of networks that it has endpoints on, and the services whose ports it accepts. Checks each push, and,
// while there are no faults, that a network disappears from a kernel soon after its last endpoint there.

import type { ProgramRequest } from '@skein/agent';
import { withTraffic } from '@skein/share';
import type { CommittedHistory } from '../committed';
import { netnsPrefix, type Host } from '../host';
import type { SystemViolations } from '../rules';

/** Time without faults in which a network must disappear. */
const vanishMs = 15_000;

export class NeedToKnow {
  /** How long a network without endpoints has stayed, by host and namespace. Counts only time without faults. */
  private readonly lingering = new Map<string, number>();

  constructor(
    private readonly violations: SystemViolations,
    private readonly committed: CommittedHistory,
  ) {}

  pushed(host: Host, push: ProgramRequest): void {
    const put = push.kind === 'snapshot' ? push.share : push.delta.put;
    const share = this.committed.shareAt(host.id, push.revision)?.share;
    const own = new Set(share?.endpoints.filter((e) => e.host === host.id).map((e) => e.networkId));
    const published = share?.services?.filter(({ ports }) => ports !== undefined) ?? [];
    const networks = [
      ...put.networks
        .map(({ id }) => id)
        .filter((id) => !published.some((s) => s.networkId === id)),
      ...put.endpoints.map((e) => e.networkId),
      ...(put.services ?? [])
        .filter(({ id }) => !published.some((s) => s.id === id))
        .map((s) => s.networkId),
    ];
    const foreign = networks.find((id) => !own.has(id));
    if (foreign === undefined) return;
    const message = `${host.id} is sent ${foreign} at ${push.revision}, but has no endpoint on it`;
    this.violations.report('P5', message);
  }

  /** Called regularly with the time since the last call. */
  look(host: Host, isCalm: boolean, sinceMs: number): void {
    const { state } = this.committed;
    const isOwn = (id: string) => state.hostsOf(id).has(host.id, withTraffic);
    for (const netns of host.kernel.networks) {
      const key = `${host.id} ${netns}`;
      const networkId = this.committed.networkIdOf(netns, netnsPrefix);
      if (networkId !== undefined && isOwn(networkId)) {
        this.lingering.delete(key);
        continue;
      }
      // A fault resets the time: afterwards the host needs the full time again.
      const lingers = isCalm ? (this.lingering.get(key) ?? 0) + sinceMs : 0;
      this.lingering.set(key, lingers);
      if (lingers <= vanishMs) continue;
      this.lingering.delete(key);
      this.violations.report(
        'P5',
        `${netns} is still on ${host.id} after ${lingers} ms without endpoints`,
      );
    }
  }
}
