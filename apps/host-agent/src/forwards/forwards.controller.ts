// The requests of `skein forward`. The registry opens a connection, and the gateway then reads and writes it.

import { Controller, Inject } from '@nestjs/common';
import {
  closeForwardContract,
  connectForwardContract,
  readForwardContract,
  writeForwardContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import { Serve } from '@skein/service-boot';
import { Forwards } from './forwards';

@Controller()
export class AgentForwardsController {
  constructor(@Inject(Forwards) private readonly forwards: Forwards) {}

  @Serve(connectForwardContract)
  async connect(request: ParsedRequestOf<typeof connectForwardContract>) {
    return { address: await this.forwards.connect(request) };
  }

  @Serve(readForwardContract)
  read(request: ParsedRequestOf<typeof readForwardContract>) {
    return this.forwards.use(request).read(request.chunk);
  }

  @Serve(writeForwardContract)
  async write(request: ParsedRequestOf<typeof writeForwardContract>) {
    return { isWritten: await this.forwards.use(request).write(request.chunk, request) };
  }

  @Serve(closeForwardContract)
  close(request: ParsedRequestOf<typeof closeForwardContract>) {
    this.forwards.close(request);
    return {};
  }
}
