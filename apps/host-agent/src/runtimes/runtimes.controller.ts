// Tells when this host's container runtimes have a new network.

import { Controller, Inject } from '@nestjs/common';
import { awaitNetworkContract, SkeinError, type ParsedRequestOf } from '@skein/contracts';
import { Deadline } from '@skein/messaging';
import { Runtimes } from '@skein/runtimes';
import { Serve } from '@skein/service-boot';

@Controller()
export class AgentRuntimesController {
  constructor(@Inject(Runtimes) private readonly runtimes: Runtimes) {}

  @Serve(awaitNetworkContract)
  awaitNetwork({
    networkId,
    waitMs,
  }: ParsedRequestOf<typeof awaitNetworkContract>): Promise<{ fault?: string }> {
    return this.runtimes.awaitNetwork(networkId, Deadline.after(waitMs)).then(
      () => ({}),
      (thrown: unknown) => ({ fault: SkeinError.from(thrown).message }),
    );
  }
}
