// The module of the agent: what it answers over NATS. `HostAgent` comes from service.ts, since it runs before NATS is reachable.

import {
  Inject,
  Module,
  type FactoryProvider,
  type OnApplicationBootstrap,
  type OnModuleDestroy,
} from '@nestjs/common';
import { HeartbeatLoop, HostEndpoints, Programmer, Tunnel } from '@skein/agent';
import { Messenger } from '@skein/messaging';
import { Runtimes } from '@skein/runtimes';
import { METER } from '@skein/service-boot';
import type { Meter } from '@skein/telemetry';
import { measureAgent } from './status/agent-metrics';
import { AgentTestController } from './cluster-test/cluster-test.controller';
import { TestSandboxes } from './cluster-test/test-sandboxes';
import { ContainerClient } from './explain/container-client';
import { AgentExplainController } from './explain/explain.controller';
import { Traces } from './explain/traces';
import { Forwards } from './forwards/forwards';
import { AgentForwardsController } from './forwards/forwards.controller';
import { HostAgent } from './host-agent';
import { KeptEndpointsController } from './containers/kept-endpoints.controller';
import { HeartbeatController } from './managers/heartbeat.controller';
import { AgentRuntimesController } from './containers/runtimes.controller';
import { ShareController } from './share/share.controller';
import { AgentStatusController } from './status/status.controller';
import { TunnelController } from './tunnel/tunnel.controller';

function partOfAgent(
  provide: FactoryProvider['provide'],
  useFactory: (host: HostAgent) => unknown,
) {
  return { provide, inject: [HostAgent], useFactory };
}

@Module({
  controllers: [
    ShareController,
    HeartbeatController,
    AgentStatusController,
    TunnelController,
    KeptEndpointsController,
    AgentRuntimesController,
    AgentTestController,
    AgentForwardsController,
    AgentExplainController,
  ],
  providers: [
    TestSandboxes,
    partOfAgent(Programmer, ({ agent }) => agent.programmer),
    partOfAgent(HeartbeatLoop, ({ agent }) => agent.heartbeats),
    partOfAgent(Tunnel, ({ agent }) => agent.tunnel),
    partOfAgent(HostEndpoints, ({ agent }) => agent.endpoints),
    partOfAgent(Forwards, ({ forwards }) => forwards),
    partOfAgent(Traces, ({ traces }) => traces),
    partOfAgent(ContainerClient, ({ agent }) => new ContainerClient(() => agent.current.share)),
    partOfAgent(Runtimes, ({ runtimes }) => runtimes),
  ],
})
export class HostAgentModule implements OnApplicationBootstrap, OnModuleDestroy {
  constructor(
    @Inject(METER) meter: Meter,
    @Inject(HostAgent) private readonly host: HostAgent,
    @Inject(Messenger) private readonly messenger: Messenger,
  ) {
    measureAgent(meter, host);
  }

  /** The transport subscribes right after this hook, before the registry can answer the registration with a push. */
  onApplicationBootstrap(): Promise<void> {
    return this.host.joinCluster(this.messenger);
  }

  /** While NATS is still connected, so that the registry is told. */
  onModuleDestroy(): Promise<void> {
    return this.host.stop();
  }
}
