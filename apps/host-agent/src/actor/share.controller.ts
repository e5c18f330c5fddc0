// Receives this host's share of the committed state from the registry.

import { Controller, Inject } from '@nestjs/common';
import { PushGate, type ProgramRequest } from '@skein/agent';
import { programContract } from '@skein/contracts';
import { Serve } from '@skein/service-boot';

@Controller()
export class ShareController {
  constructor(@Inject(PushGate) private readonly pushes: Pick<PushGate, 'program'>) {}

  @Serve(programContract)
  program(push: ProgramRequest) {
    return this.pushes.program(push);
  }
}
