// skein worker: the first process in the container of a worker. It checks the host, runs the
// supervisor, and joins the cluster of SKEIN_JOIN.

import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Output } from '@skein/cli-output';
import { settingsPath } from '@skein/install';
import { connected, listenAt, readOwnFile, replaceFile, supervisorSocket } from '@skein/machine';
import { HostMounts, loadLibc } from '@skein/netlink';
import { checkFailed, checkKernel } from '../machine/machine-checks';
import { Steps } from '../output/steps';
import { demandOptions } from './container-checks';
import { dataFolder } from './docker-options';
import { WorkerSupervisor } from './worker-supervisor';
import { UnitCommands } from './unit-commands';

/** The digest of the last token that has worked. A host that has left must not join again with it. */
const usedTokenPath = join(dataFolder, 'used-token');

export async function worker(out: Output, joinOptions: string[], { check }: { check?: boolean }) {
  await demandOptions();
  if (check || !existsSync(settingsPath)) await checkKernel(new Steps(out));
  if (check) return;

  process.umask(0o077);
  // The image has /etc/skein as a link to it.
  mkdirSync(join(dataFolder, 'settings'), { recursive: true });
  const mounts = new HostMounts(await loadLibc());
  mounts.follow('/run');
  if ((await connected(supervisorSocket))?.destroy())
    throw checkFailed('Another container of Skein runs on this host', 'Stop that one first.');
  const supervisor = new WorkerSupervisor(mounts);
  const server = await serve(new UnitCommands(supervisor));
  const end = async (code: number): Promise<void> => {
    await supervisor.stop();
    server.close();
    process.exit(code);
  };
  for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => void end(0));
  await supervisor.run();

  const code = await joinOnce(process.env['SKEIN_JOIN']?.trim() ?? '', joinOptions);
  if (existsSync(settingsPath)) return;
  // Docker then shows that the container fails, and tries again.
  if (code !== 0) return end(code);
  out.note('This host is in no cluster. To add it, run: docker exec skein skein join TOKEN');
}

async function serve(commands: UnitCommands): Promise<Server> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    const lines = createInterface(socket).on('error', () => socket.destroy());
    lines.once('line', (line) => {
      commands.run(line).then(
        (output) => socket.end(`0\n${output}`),
        ({ message }: Error) => socket.end(`1\n${message}`),
      );
    });
  });
  await listenAt(supervisorSocket, (path) => once(server.listen(path), 'listening'));
  return server;
}

/** Returns the exit code. */
async function joinOnce(token: string, options: readonly string[]): Promise<number> {
  const digest = createHash('sha256').update(token).digest('hex');
  if (token === '' || (existsSync(usedTokenPath) && readOwnFile(usedTokenPath) === digest))
    return 0;
  const command = spawn('skein', ['join', '-', ...options], { stdio: ['pipe', 1, 2] });
  command.stdin!.on('error', () => undefined).end(token);
  const [code] = (await once(command, 'exit')) as [number | null];
  if (code === 0) replaceFile(usedTokenPath, digest);
  return code ?? 1;
}
