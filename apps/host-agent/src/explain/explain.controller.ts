// This host's part in `skein explain`.

import { Controller, Inject } from '@nestjs/common';
import {
  beginTraceContract,
  connectTracedContract,
  endTraceContract,
  inspectLinksContract,
  resolveNameContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import { Serve } from '@skein/service-boot';
import { ContainerClient } from './container-client';
import { ContainerLinks } from './container-links';
import { Traces } from './traces';

@Controller()
export class AgentExplainController {
  constructor(
    @Inject(Traces) private readonly traces: Traces,
    @Inject(ContainerClient) private readonly client: ContainerClient,
    @Inject(ContainerLinks) private readonly containers: ContainerLinks,
  ) {}

  @Serve(inspectLinksContract)
  async links({ endpointIds, target }: ParsedRequestOf<typeof inspectLinksContract>) {
    return { containers: await this.containers.inspect(endpointIds, target) };
  }

  @Serve(resolveNameContract)
  resolve(request: ParsedRequestOf<typeof resolveNameContract>) {
    return this.client.resolve(request);
  }

  @Serve(beginTraceContract)
  async begin(request: ParsedRequestOf<typeof beginTraceContract>) {
    await this.traces.begin(request);
    return {};
  }

  @Serve(connectTracedContract)
  connect(request: ParsedRequestOf<typeof connectTracedContract>) {
    return this.client.connect(request);
  }

  @Serve(endTraceContract)
  async end({ trace }: ParsedRequestOf<typeof endTraceContract>) {
    return { places: await this.traces.end(trace) };
  }
}
