// Tells the registry the flows of a network on this host, and the bytes of its services.

import { Controller, Inject } from '@nestjs/common';
import {
  agentFlowsContract,
  agentServiceTrafficContract,
  busiestServices,
  type ParsedRequestOf,
} from '@skein/contracts';
import { Serve } from '@skein/service-boot';
import { FlowCollector } from './flow-collector';
import { ServiceCounter } from './service-bytes';

@Controller()
export class AgentFlowsController {
  constructor(
    @Inject(FlowCollector) private readonly collector: FlowCollector,
    @Inject(ServiceCounter) private readonly counter: ServiceCounter,
  ) {}

  @Serve(agentServiceTrafficContract)
  async serviceTraffic({ networkId }: ParsedRequestOf<typeof agentServiceTrafficContract>) {
    return { services: busiestServices(await this.counter.read(networkId)) };
  }

  @Serve(agentFlowsContract)
  flows({ networkId }: ParsedRequestOf<typeof agentFlowsContract>) {
    return this.collector.report(networkId);
  }
}
