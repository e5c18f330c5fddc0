// Docker's plugin on a real host, with the proxy on the socket where the engine looks for plugins.

import { join } from 'node:path';
import { atMost } from '@skein/basics';
import { dockerBridge } from '@skein/dataplane';
import { hostRoutes } from '@skein/netlink';
import type { NameFeed } from '@skein/resolver';
import type { Enrolment } from '../containers/networks/enrolment';
import type { Needs } from '../needs';
import type { DockerBridge } from './bridge/docker-bridge';
import { DockerPlugin } from './docker-plugin';
import { ProxyKeeper } from './proxy-keeper';
import { systemPorts } from './system-ports';

export interface SystemPluginOptions extends Needs<'hostId' | 'bootId' | 'endpoints' | 'logger'> {
  /** The socket that the engine calls. */
  readonly pluginSocket: string;
  readonly dockerSocket?: string | undefined;
  readonly stateDir: string;
  readonly enrolment: Enrolment;
  readonly names: Pick<NameFeed, 'serveSandboxes'>;
  readonly bridge: DockerBridge;
  /** Gets Docker's data root whenever the engine has been asked for it. */
  readonly onDataRoot: (folder: string | undefined) => void;
}

export interface SystemPlugin {
  readonly plugin: DockerPlugin;
  /** Resolves when the engine's calls are accepted. */
  listen(): Promise<void>;
  /** The proxy keeps running for the next agent. */
  leaveProxy(): void;
}

/** How long the agent waits for the proxy before it continues its start. */
const proxyLimitMs = 5_000;

export function systemDockerPlugin(options: SystemPluginOptions): SystemPlugin {
  const { hostId, bootId, endpoints, enrolment, names, bridge, onDataRoot, logger } = options;
  const { pluginSocket: engineSocket, dockerSocket, stateDir } = options;
  // In another folder than `engineSocket`, because the engine treats every socket there as a
  // plugin.
  const agentSocket = join(stateDir, 'plugin.sock');
  const proxy = new ProxyKeeper({ engineSocket, agentSocket, logger });
  const ports = systemPorts({ pluginSocket: agentSocket, dockerSocket, stateDir }, logger);
  // An engine that boots starts its containers before it answers any question.
  const note = ports.noteFile('docker-bridge');
  let { device: noted = dockerBridge } = (note.read() ?? {}) as { device?: unknown };
  const plugin = new DockerPlugin({
    ...ports,
    hostId,
    bootId,
    endpoints,
    enrolment,
    onSandboxes: (sandboxes) => {
      bridge.follow(sandboxes);
      return names.serveSandboxes(sandboxes);
    },
    beforeBridge: (sandbox) => bridge.expect(sandbox),
    onBridgeDevice: (device) => {
      bridge.setDevice(device);
      if (device !== noted) note.write({ device });
      noted = device;
    },
    onDataRoot,
    hostRoutes,
    logger,
  });
  const listen = async (): Promise<void> => {
    if (typeof noted === 'string') bridge.setDevice(noted);
    await plugin.listen();
    await atMost(ports.time, proxyLimitMs, proxy.start());
  };
  return { plugin, listen, leaveProxy: () => proxy.stop() };
}
