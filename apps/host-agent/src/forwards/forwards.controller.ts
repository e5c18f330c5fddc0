// The requests of `skein forward`. The registry opens a connection, and the gateway then reads and writes it.

import { Controller, Inject } from '@nestjs/common';
import {
  closeForwardContract,
  connectForwardContract,
  forwardLimits,
  readForwardBytesContract,
  readForwardContract,
  writeForwardBytesContract,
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
    return { address: await this.forwards.connect(request), takesBytes: true as const };
  }

  @Serve(readForwardBytesContract)
  readBytes(request: ParsedRequestOf<typeof readForwardBytesContract>) {
    return this.forwards.use(request).read(request.chunk, forwardLimits.requestBytes);
  }

  @Serve(writeForwardBytesContract)
  async writeBytes(request: ParsedRequestOf<typeof writeForwardBytesContract>) {
    return { isWritten: await this.forwards.use(request).write(request.chunk, request.bytes) };
  }

  @Serve(readForwardContract)
  async read(request: ParsedRequestOf<typeof readForwardContract>) {
    const connection = this.forwards.use(request);
    const { bytes, isEnd } = await connection.read(request.chunk, forwardLimits.chunkBytes);
    return { data: bytes?.toString('base64'), isEnd };
  }

  @Serve(writeForwardContract)
  async write(request: ParsedRequestOf<typeof writeForwardContract>) {
    const { chunk, data = '', isEnd } = request;
    const bytes = Buffer.from(data, 'base64');
    return { isWritten: await this.forwards.use(request).write(chunk, bytes, isEnd) };
  }

  @Serve(closeForwardContract)
  close(request: ParsedRequestOf<typeof closeForwardContract>) {
    this.forwards.close(request);
    return {};
  }
}
