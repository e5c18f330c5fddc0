// The Docker plugin's ports on a real machine.

import { randomBytes } from 'node:crypto';
import { systemTime } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { systemSandboxes } from '../containers/sandboxes';
import { noteFile } from '../note-file';
import type { DockerPorts } from './docker-ports';
import { EngineSocket } from './engine-socket';
import { PluginServer } from './plugin-server';
import { PluginStateFile } from './plugin-state-file';

interface DockerPaths {
  /** Socket for the engine's plugin calls. */
  readonly pluginSocket: string;
  /** Socket of the engine's API, which is not used if this is absent. */
  readonly dockerSocket?: string | undefined;
  readonly stateDir: string;
}

export function systemPorts(
  { pluginSocket, dockerSocket, stateDir }: DockerPaths,
  logger: Logger,
): DockerPorts {
  return {
    createServer: (handler) => new PluginServer({ socket: pluginSocket, handler, logger }),
    connectToEngine:
      dockerSocket === undefined
        ? undefined
        : (connections) => new EngineSocket(dockerSocket, connections),
    file: new PluginStateFile(stateDir),
    noteFile: (name) => noteFile(stateDir, name, logger),
    sandboxes: systemSandboxes,
    newEndpointId: () => `d${randomBytes(10).toString('hex')}`,
    time: systemTime,
  };
}
