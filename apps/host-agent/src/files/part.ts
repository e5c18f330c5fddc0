// The files in the agent's folder that outlive it. Without a folder, their content ends with the
// agent.

import { dirname, join } from 'node:path';
import { systemTime } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { DeviceKey } from '../devices/device-key';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { endpointEntries, LedgerFile, runEntries, serviceEntries } from './ledger-file';
import { DiskStateFile, stateFileName } from './state-file';
import { TunnelFolder } from './tunnel-folder';
import { UnsavedFiles } from './unsaved-files';

export type AgentFiles = ReturnType<typeof agentFiles>;

export function filesPart(
  config: HostAgentConfig,
  logger: Logger,
): HostPart & { files: AgentFiles; unsaved: UnsavedFiles } {
  const unsaved = new UnsavedFiles(systemTime, logger);
  const files = agentFiles(config, unsaved);
  return {
    files,
    unsaved,
    stop: async () => {
      files.tunnel.flush();
      await files.state?.close();
    },
    problems: () => unsaved.faults,
  };
}

function agentFiles(
  { identityDir: folder, bootId, hostId, netnsDir }: HostAgentConfig,
  unsaved: UnsavedFiles,
) {
  // By default this is in /run, and it ends with the boot, as the namespaces do.
  const inMemory = join(dirname(netnsDir), 'skein', `${hostId}-${stateFileName}`);
  return {
    tunnel: new TunnelFolder(folder, unsaved, systemTime),
    deviceKey: new DeviceKey(folder),
    ...(folder !== undefined && {
      state: new DiskStateFile({ folder, inMemory }, unsaved, systemTime),
      endpoints: new LedgerFile(endpointEntries, folder, bootId, unsaved),
      services: new LedgerFile(serviceEntries, folder, bootId, unsaved),
      runs: new LedgerFile(runEntries, folder, hostId, unsaved),
    }),
  };
}
