// The module of the agent. `Runtimes`, `NameFeed`, `TunnelStart` and `UnsavedFiles` come from service.ts: they start before NATS is reachable.

import { Inject, Module } from '@nestjs/common';
import { HeartbeatLoop, Programmer, Tunnel } from '@skein/agent';
import { METER } from '@skein/service-boot';
import type { Meter } from '@skein/telemetry';
import { measureAgent } from './agent-metrics';
import { AgentTestController } from './cluster-test/cluster-test.controller';
import { TestSandboxes } from './cluster-test/test-sandboxes';
import { HostAgent } from './host-agent';
import { HeartbeatController } from './membership/heartbeat.controller';
import { AgentRuntimesController } from './runtimes.controller';
import { ShareController } from './share.controller';
import { AgentStatusController } from './status.controller';
import { TunnelController } from './tunnel/tunnel.controller';

@Module({
  controllers: [
    ShareController,
    HeartbeatController,
    AgentStatusController,
    TunnelController,
    AgentRuntimesController,
    AgentTestController,
  ],
  providers: [
    HostAgent,
    TestSandboxes,
    {
      provide: Programmer,
      inject: [HostAgent],
      useFactory: (agent: HostAgent) => agent.programmer,
    },
    {
      provide: HeartbeatLoop,
      inject: [HostAgent],
      useFactory: (agent: HostAgent) => agent.heartbeats,
    },
    { provide: Tunnel, inject: [HostAgent], useFactory: (agent: HostAgent) => agent.tunnel },
  ],
})
export class HostAgentModule {
  constructor(@Inject(METER) meter: Meter, @Inject(HostAgent) agent: HostAgent) {
    measureAgent(meter, agent);
  }
}
