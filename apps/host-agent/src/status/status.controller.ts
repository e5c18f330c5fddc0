// Tells what this host has programmed, received and attached.

import { Controller, Inject } from '@nestjs/common';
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
import { acceptedConnections } from '@skein/netlink';
import { Serve } from '@skein/service-boot';
import { HostAgent } from '../host-agent';

@Controller()
export class AgentStatusController {
  constructor(@Inject(HostAgent) private readonly host: HostAgent) {}

  @Serve(agentStatusContract)
  status(request: ParsedRequestOf<typeof agentStatusContract>) {
    return this.host.report.status(request);
  }

  @Serve(agentTrafficContract)
  traffic() {
    return this.host.report.traffic();
  }

  @Serve(agentFlowsContract)
  flows({ networkId }: ParsedRequestOf<typeof agentFlowsContract>) {
    return this.host.flows.report(networkId);
  }

  @Serve(connectionsEndedContract)
  async connectionsEnded({ networkId }: ParsedRequestOf<typeof connectionsEndedContract>) {
    await this.host.agent.reconciler.forbidden.ended(networkId);
    return {};
  }

  @Serve(inspectLinksContract)
  async links({ endpointIds, target }: ParsedRequestOf<typeof inspectLinksContract>) {
    return { containers: await this.host.links.inspect(endpointIds, target) };
  }

  @Serve(countConnectionsContract)
  async countConnections({ endpointIds }: ParsedRequestOf<typeof countConnectionsContract>) {
    const connections: number[] = [];
    for (const id of endpointIds) {
      const { sandbox, addresses = [] } = this.host.agent.current.endpoint(id) ?? {};
      const plain = addresses.map((text) => text.replace(/\/.*/, ''));
      connections.push(sandbox === undefined ? 0 : await acceptedConnections(sandbox.netns, plain));
    }
    return { connections };
  }

  @Serve(reportEndpointsContract)
  reportEndpoints(page: ParsedRequestOf<typeof reportEndpointsContract>) {
    return this.host.agent.reportEndpoints(page);
  }

  @Serve(reportServicesContract)
  reportServices(page: ParsedRequestOf<typeof reportServicesContract>) {
    return this.host.agent.services.report(page);
  }
}
