// Tells the registry about this host's keys and handshakes.

import { Controller, Inject } from '@nestjs/common';
import { Tunnel } from '@skein/agent';
import { tunnelStatusContract, type ParsedRequestOf } from '@skein/contracts';
import { Serve } from '@skein/service-boot';

@Controller()
export class TunnelController {
  constructor(@Inject(Tunnel) private readonly tunnel: Tunnel) {}

  @Serve(tunnelStatusContract)
  status(request: ParsedRequestOf<typeof tunnelStatusContract>) {
    return this.tunnel.status(request);
  }
}
