// The managed plugin that answers Docker during a boot, until the container of the worker runs.
// deploy/worker/boot-plugin is its program.

import { dockerSocket } from '@skein/install';
import { buildInfo, homeFolder, readOwnFile } from '@skein/machine';
import { createPlugin, demandOfEngine, findPlugin, socketFolder } from '../docker/managed-plugin';

export const bootPlugin = 'skein-boot';

const config = {
  description: `Answers for Skein ${buildInfo.version} until its container runs`,
  documentation: '',
  entrypoint: ['/bin/sh', '/boot-plugin'],
  // Docker has no use for this type, so it only starts the plugin.
  interface: { types: ['skein.boot/1.0'], socket: 'boot.sock' },
  mounts: [{ source: socketFolder, destination: '/plugins', type: 'bind', options: ['bind'] }],
  network: { type: 'none' },
  linux: { capabilities: [] },
};

/** Returns whether it has started the plugin. */
export async function ensureBootPlugin(): Promise<boolean> {
  const found = await findPlugin(dockerSocket, bootPlugin);
  if (found?.Enabled && found.Config?.Description === config.description) return false;
  await removeBootPlugin();
  const program = readOwnFile(`${homeFolder()}/deploy/worker/boot-plugin`);
  const files = { 'boot-plugin': program, ...(await answers()) };
  const programs = ['sh', 'socat', 'head', 'cat'];
  await createPlugin(dockerSocket, bootPlugin, { config, programs, files });
  await demandOfEngine(dockerSocket, 'POST', `/plugins/${bootPlugin}/enable?timeout=0`);
  return true;
}

export async function removeBootPlugin(): Promise<void> {
  await demandOfEngine(dockerSocket, 'DELETE', `/plugins/${bootPlugin}?force=true`, 404);
}

/** Each answer closes its connection, so that Docker's next call can reach the agent. */
async function answers(): Promise<Record<string, string>> {
  const { fixedReplies, replyWithoutAgent } = await import('@skein/runtimes');
  const files = [...Object.keys(fixedReplies), 'other'].map((method) => {
    const body = replyWithoutAgent(method);
    const head = `HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: ${body.length}`;
    return [`answers/${method}`, `${head}\r\n\r\n${body}`];
  });
  return Object.fromEntries(files);
}
