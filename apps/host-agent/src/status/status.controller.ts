// Tells what this host has programmed, received and attached.

import { Controller, Inject } from '@nestjs/common';
import { Agent } from '@skein/agent';
import {
  agentStatusContract,
  agentTrafficContract,
  connectionsEndedContract,
  countConnectionsContract,
  reportEndpointsContract,
  reportServicesContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { acceptedConnections } from '@skein/netlink';
import { Serve } from '@skein/service-boot';
import { AgentReport } from './agent-report';

@Controller()
export class AgentStatusController {
  constructor(
    @Inject(Agent) private readonly agent: Agent,
    @Inject(AgentReport) private readonly report: AgentReport,
  ) {}

  @Serve(agentStatusContract)
  status(request: ParsedRequestOf<typeof agentStatusContract>) {
    return this.report.status(request);
  }

  @Serve(agentTrafficContract)
  traffic() {
    return this.report.traffic();
  }

  @Serve(connectionsEndedContract)
  async connectionsEnded({ networkId }: ParsedRequestOf<typeof connectionsEndedContract>) {
    await this.agent.reconciler.forbidden.ended(networkId);
    return {};
  }

  @Serve(countConnectionsContract)
  async countConnections({ endpointIds }: ParsedRequestOf<typeof countConnectionsContract>) {
    const connections: number[] = [];
    for (const id of endpointIds) {
      const { sandbox, addresses = [] } = this.agent.state.current.endpoint(id) ?? {};
      const plain = addresses.map(withoutPrefix);
      connections.push(sandbox === undefined ? 0 : await acceptedConnections(sandbox.netns, plain));
    }
    return { connections };
  }

  @Serve(reportEndpointsContract)
  reportEndpoints(page: ParsedRequestOf<typeof reportEndpointsContract>) {
    return this.agent.reportEndpoints(page);
  }

  @Serve(reportServicesContract)
  reportServices(page: ParsedRequestOf<typeof reportServicesContract>) {
    return this.agent.state.services.report(page);
  }
}
