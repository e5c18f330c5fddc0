// Starts the Docker plugin with the agent's settings, and the proxy on the socket where the engine looks for plugins.

import { join } from 'node:path';
import { atMost } from '@skein/basics';
import { dockerBridge } from '@skein/dataplane';
import { hostRoutes } from '@skein/netlink';
import type { RuntimeHost } from '../runtime-plugin';
import type { DockerBridge } from './bridge/docker-bridge';
import type { DockerPlugin } from './docker-plugin';

/** How long the agent waits for the proxy before it continues its start. */
const proxyLimitMs = 5_000;

export async function openDockerPlugin(
  host: RuntimeHost,
  engineSocket: string,
  bridge: DockerBridge,
): Promise<DockerPlugin> {
  const { dockerSocket, stateDir, names, logger } = host;
  // Imported here, so that their packages are loaded only on hosts with an engine.
  const [{ DockerPlugin }, { ProxyKeeper }, { systemPorts }] = await Promise.all([
    import('./docker-plugin'),
    import('./proxy-keeper'),
    import('./system-ports'),
  ]);
  // In another folder than `engineSocket`, because the engine treats every socket there as a plugin.
  const agentSocket = join(stateDir, 'plugin.sock');
  const proxy = new ProxyKeeper({ engineSocket, agentSocket, logger });
  const ports = systemPorts({ pluginSocket: agentSocket, dockerSocket, stateDir }, logger);
  // An engine that boots starts its containers before it answers any question.
  const note = ports.noteFile('docker-bridge');
  let { device: noted = dockerBridge } = (note.read() ?? {}) as { device?: unknown };
  if (typeof noted === 'string') bridge.setDevice(noted);
  const plugin = new DockerPlugin({
    ...host,
    ...ports,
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
    hostRoutes,
    onStop: () => proxy.stop(),
  });
  await plugin.start();
  await atMost(host.time, proxyLimitMs, proxy.start());
  return plugin;
}
