// Lets the registry call this host for a heartbeat while it is quiet.

import { Controller, Inject } from '@nestjs/common';
import { HeartbeatLoop } from '@skein/agent';
import { sendHeartbeatContract } from '@skein/contracts';
import { Serve } from '@skein/service-boot';

@Controller()
export class HeartbeatController {
  constructor(@Inject(HeartbeatLoop) private readonly heartbeats: Pick<HeartbeatLoop, 'beatNow'>) {}

  @Serve(sendHeartbeatContract)
  sendHeartbeat() {
    void this.heartbeats.beatNow();
    return {};
  }
}
