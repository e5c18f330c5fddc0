// The sandboxes in which `skein cluster test` sends its packets.

import type { HostState } from '@skein/agent';
import type { NameFeed } from '@skein/resolver';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { AgentTestController } from './cluster-test.controller';
import { TestSandboxes } from './test-sandboxes';

export function clusterTestPart(
  config: HostAgentConfig,
  { current, logger }: HostState,
  names: NameFeed,
): HostPart {
  const sandboxes = new TestSandboxes(config, current, names, logger);
  return {
    controllers: [AgentTestController],
    providers: [sandboxes],
    // The sandboxes of an agent that was killed have lost their sockets, so no test can use them.
    natsConnected: () => sandboxes.close(),
    stop: () => sandboxes.close(),
  };
}
