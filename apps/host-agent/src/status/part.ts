// Tells what this host has done: to the registry, to Prometheus, and to root on this machine.

import type { Agent } from '@skein/agent';
import type { DockerPlugin } from '@skein/runtimes';
import type { EdgeCheck } from '../edge/edge-check';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import type { ProblemWatch } from '../problems/problem-watch';
import { measureAgent } from './agent-metrics';
import { AgentReport, type AgentReportOptions } from './agent-report';
import { serveStatus, serveWithdrawals } from './local-sockets';
import { AgentStatusController } from './status.controller';

interface StatusNeeds extends Pick<AgentReportOptions, 'kernel' | 'gossip' | 'prober'> {
  readonly problemWatch: ProblemWatch;
  readonly edge: EdgeCheck;
  readonly docker: DockerPlugin | undefined;
}

export function statusPart(
  { identityDir }: HostAgentConfig,
  agent: Agent,
  { kernel, gossip, prober, problemWatch, edge, docker }: StatusNeeds,
): HostPart {
  const { hostId, netnsPrefix, current, logger } = agent.state;
  const { reconciler, status } = agent;
  const reported = { hostId, netnsPrefix, current, status, reconciler, kernel, gossip, prober };
  const report = new AgentReport(reported);
  const withdrawals = {
    announce: () => edge.announceShutdown(),
    host: () => agent.withdrawHost(),
    engine: async () => docker?.withdraw(),
    container: async (id: string) => docker?.withdrawContainer(id),
  };
  let closers: (() => void)[] = [];
  return {
    controllers: [AgentStatusController],
    providers: [report],
    start: async () => {
      if (identityDir === undefined) return;
      closers = await Promise.all([
        serveStatus(identityDir, { agent, prober, gossip, watch: problemWatch }, logger),
        serveWithdrawals(identityDir, withdrawals, logger),
      ]);
    },
    stop: () => closers.forEach((close) => close()),
    metrics: (meter) => measureAgent(meter, agent, report),
  };
}
