// Lets the registry ask for the addresses that this host keeps for a stopped container.

import { Controller, Inject } from '@nestjs/common';
import { HostEndpoints } from '@skein/agent';
import { releaseKeptContract, type ParsedRequestOf } from '@skein/contracts';
import { Serve } from '@skein/service-boot';

@Controller()
export class KeptEndpointsController {
  constructor(
    @Inject(HostEndpoints) private readonly endpoints: Pick<HostEndpoints, 'releaseKept'>,
  ) {}

  @Serve(releaseKeptContract)
  async release({ endpointId }: ParsedRequestOf<typeof releaseKeptContract>) {
    return { isReleased: await this.endpoints.releaseKept(endpointId) };
  }
}
