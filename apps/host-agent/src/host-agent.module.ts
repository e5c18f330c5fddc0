// The module of the agent. `Runtimes`, `NameFeed`, `TunnelStart` and `UnsavedFiles` come from service.ts: they start before NATS is reachable.

import { Inject, Module } from '@nestjs/common';
import { Programmer } from '@skein/agent';
import { METER } from '@skein/service-boot';
import type { Meter } from '@skein/telemetry';
import { measureAgent } from './agent-metrics';
import { HostAgent } from './host-agent';
import { ShareController } from './share.controller';
import { AgentStatusController } from './status.controller';

@Module({
  controllers: [ShareController, AgentStatusController],
  providers: [
    HostAgent,
    {
      provide: Programmer,
      inject: [HostAgent],
      useFactory: (agent: HostAgent) => agent.programmer,
    },
  ],
})
export class HostAgentModule {
  constructor(@Inject(METER) meter: Meter, @Inject(HostAgent) agent: HostAgent) {
    measureAgent(meter, agent);
  }
}
