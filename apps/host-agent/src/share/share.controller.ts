// Receives this host's share of the committed state from the registry.

import { Controller, Inject } from '@nestjs/common';
import { Programmer, type ProgramRequest } from '@skein/agent';
import { programContract } from '@skein/contracts';
import { Serve } from '@skein/service-boot';

@Controller()
export class ShareController {
  constructor(@Inject(Programmer) private readonly programmer: Pick<Programmer, 'program'>) {}

  @Serve(programContract)
  program(push: ProgramRequest) {
    return this.programmer.program(push);
  }
}
