// Metrics of an agent, taken from its status without the kernel's rows.

import type { Agent } from '@skein/agent';
import type { Meter } from '@skein/telemetry';
import type { AgentReport } from './agent-report';

export function measureAgent(meter: Meter, agent: Agent, report: AgentReport): void {
  const { status, reconciler, state: host } = agent;
  meter.gauge('programmedRevision', () => status.programmed.revision);
  meter.gauge('repairs', () =>
    Object.entries(status.repairs).map(([kind, count]) => [{ kind }, count] as const),
  );
  meter.gauge('spoofed', () =>
    status.spoofed.map(([network, count]) => [{ network }, count] as const),
  );
  meter.gauge('strangers', () => reconciler.dropped.strangers);
  meter.gauge('fastPackets', async () =>
    (await report.fastTraffic()).map(({ network, packets }) => [{ network }, packets] as const),
  );
  meter.gauge('fastBytes', async () =>
    (await report.fastTraffic()).map(({ network, bytes }) => [{ network }, bytes] as const),
  );
  meter.gauge('tunnelPeers', () => {
    const { plan, reached } = host.tunnel;
    if (plan === undefined) return [];
    const down = new Set(host.share().hosts.flatMap(({ id, live }) => (live ? [] : id)));
    const stateOf = (id: string) =>
      reached.has(id) ? 'connected' : down.has(id) ? 'down' : 'stale';
    return (['connected', 'stale', 'down'] as const).map(
      (state) =>
        [{ state }, plan.peers.filter(({ host }) => stateOf(host) === state).length] as const,
    );
  });
  meter.gauge('members', async () => {
    const { members } = await report.status({ rows: false });
    const byState = Map.groupBy(members, ({ state }) => state);
    return [...byState].map(([state, { length }]) => [{ state }, length] as const);
  });
}
