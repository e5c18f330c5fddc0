// Tells what this host has programmed, received and attached.

import { Controller, Inject } from '@nestjs/common';
import { Agent, FlowCollector } from '@skein/agent';
import {
  agentFlowsContract,
  agentStatusContract,
  agentTrafficContract,
  connectionsEndedContract,
  countConnectionsContract,
  inspectLinksContract,
  reportEndpointsContract,
  reportServicesContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { acceptedConnections } from '@skein/netlink';
import { Serve } from '@skein/service-boot';
import { ContainerLinks } from '../containers/container-links';
import { AgentReport } from './agent-report';

@Controller()
export class AgentStatusController {
  constructor(
    @Inject(Agent) private readonly agent: Agent,
    @Inject(AgentReport) private readonly report: AgentReport,
    @Inject(FlowCollector) private readonly collector: FlowCollector,
    @Inject(ContainerLinks) private readonly containers: ContainerLinks,
  ) {}

  @Serve(agentStatusContract)
  status(request: ParsedRequestOf<typeof agentStatusContract>) {
    return this.report.status(request);
  }

  @Serve(agentTrafficContract)
  traffic() {
    return this.report.traffic();
  }

  @Serve(agentFlowsContract)
  flows({ networkId }: ParsedRequestOf<typeof agentFlowsContract>) {
    return this.collector.report(networkId);
  }

  @Serve(connectionsEndedContract)
  async connectionsEnded({ networkId }: ParsedRequestOf<typeof connectionsEndedContract>) {
    await this.agent.reconciler.forbidden.ended(networkId);
    return {};
  }

  @Serve(inspectLinksContract)
  async links({ endpointIds, target }: ParsedRequestOf<typeof inspectLinksContract>) {
    return { containers: await this.containers.inspect(endpointIds, target) };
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
