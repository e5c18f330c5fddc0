// Tells the registry the flows of a network on this host.

import { Controller, Inject } from '@nestjs/common';
import { agentFlowsContract, type ParsedRequestOf } from '@skein/contracts';
import { Serve } from '@skein/service-boot';
import { FlowCollector } from './flow-collector';

@Controller()
export class AgentFlowsController {
  constructor(@Inject(FlowCollector) private readonly collector: FlowCollector) {}

  @Serve(agentFlowsContract)
  flows({ networkId }: ParsedRequestOf<typeof agentFlowsContract>) {
    return this.collector.report(networkId);
  }
}
