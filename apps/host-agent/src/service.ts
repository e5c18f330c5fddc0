// Runs on every host, in its network namespace: programs the kernel with the state that the registry sends, and reports the result. The
// agent runs before NATS is reachable, and the Nest module connects it to the cluster later.

import { service, tellSystemd } from '@skein/service-boot';
import { HostAgent } from './host-agent';
import { hostAgentConfigSchema } from './host-agent.config';
import { HostAgentModule } from './host-agent.module';
import { identify } from './identity/identify';
import { buildParts } from './parts';

export const hostAgent = service({
  name: 'host-agent',
  description: 'Programs one host: networks, rows and names.',
  configSchema: hostAgentConfigSchema,
  instanceId: (config) => config.hostId,
  runsWithoutNats: true,
  prepare: async (config, logger, atStop) => {
    const { parts, agent, underlay, unsaved, remote } = buildParts(config, logger);
    const host = new HostAgent(parts);
    atStop(() => host.stop());
    // First, so that a Docker engine that starts after this unit always finds its plugin.
    await host.open();
    await tellSystemd(logger);
    host.start();
    return { host, agent, underlay, unsaved, remote, started: host.started };
  },
  identify,
  isWell: ({ underlay }) => underlay.faults.length === 0,
  module: (_config, _dependencies, { host }) => HostAgentModule.of(host),
});
