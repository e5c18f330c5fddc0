// Runs on every host, in its network namespace: programs the kernel with the state that the registry sends, and reports the result.

import { makeDiscoveryFolder } from '@skein/discovery';
import { service, tellSystemd } from '@skein/service-boot';
import { systemTime } from '@skein/machine';
import { NameFeed } from '@skein/resolver';
import { Runtimes } from '@skein/runtimes';
import { hostAgentConfigSchema } from './host-agent.config';
import { HostAgentModule } from './host-agent.module';
import { identify } from './identity/identify';
import { watchAddress } from './managers/address-watch';
import { ManagerFolder } from './managers/manager-folder';
import { TunnelStart } from './tunnel/tunnel-start';
import { tunnelCheck } from './underlay';
import { UnsavedFiles } from './unsaved-files';

export const hostAgent = service({
  name: 'host-agent',
  description: 'Programs one host: networks, rows and names.',
  configSchema: hostAgentConfigSchema,
  instanceId: (config) => config.hostId,
  // Before the cluster is reached, so that a Docker engine that starts after this unit always finds its plugin.
  prepare: async (config, logger) => {
    const names = new NameFeed(config, logger);
    const [runtimes] = await Promise.all([Runtimes.start(config, logger, names), names.start()]);
    if (config.discoveryDir !== undefined) makeDiscoveryFolder(config.discoveryDir, logger);
    await tellSystemd(logger);
    const unsaved = new UnsavedFiles(systemTime, logger);
    if (config.identityDir !== undefined) {
      const faults = tunnelCheck(config.vtep);
      watchAddress({
        hostId: config.hostId,
        folder: new ManagerFolder(config.identityDir),
        isAddressGone: () => faults().length > 0,
        save: (write) => unsaved.save('the request for an upkeep', write),
        after: (delayMs, work) => void setTimeout(work, delayMs).unref(),
      });
    }
    return { runtimes, names, unsaved, tunnel: new TunnelStart(config, unsaved, logger) };
  },
  identify,
  module: (_config, _parts, { runtimes, names, unsaved, tunnel }) => ({
    module: HostAgentModule,
    providers: [
      { provide: Runtimes, useValue: runtimes },
      { provide: NameFeed, useValue: names },
      { provide: UnsavedFiles, useValue: unsaved },
      { provide: TunnelStart, useValue: tunnel },
    ],
  }),
});
