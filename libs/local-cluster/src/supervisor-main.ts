// The program of the supervisor. File descriptor 3 is the IPC channel to the process that started the cluster; 4 and
// 5 are the listening sockets of the gateway and NATS, bound outside, and 6 that of the etcd API, if it is on.

import { rmSync } from 'node:fs';
import { SkeinError } from '@skein/errors';
import { readOwnFile } from '@skein/machine';
import { Supervisor, type SupervisorConfig } from './supervisor';

interface MainConfig extends SupervisorConfig {
  /** True: stop when the starter exits (demo). False: only until the starter has detached (`up`). */
  readonly attached: boolean;
  /** Delete the data folder at the end. */
  readonly ephemeral: boolean;
}

const config = JSON.parse(readOwnFile(process.argv[2] as string)) as MainConfig;
let adopted = false;
let ending = false;

async function end(code: number): Promise<void> {
  if (ending) return;
  ending = true;
  await supervisor.stop().catch(() => undefined);
  if (config.ephemeral) rmSync(config.dataDir, { recursive: true, force: true });
  process.exit(code);
}

const supervisor = new Supervisor(config, () => void end(0));

for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) {
  process.on(signal, () => (signal === 'SIGTERM' ? void end(0) : undefined));
}
process.on('message', (message: { type?: string }) => {
  if (message.type === 'adopted') adopted = !config.attached;
});
process.on('disconnect', () => {
  if (!adopted) void end(1);
});

const tell = (message: object) => {
  // The starter may exit before it receives the message.
  if (process.connected) process.send?.(message, () => undefined);
};

void start();

async function start(): Promise<void> {
  try {
    await supervisor.start((step) => tell({ type: 'progress', step }));
    tell({ type: 'ready' });
  } catch (error) {
    tell({ type: 'failed', error: SkeinError.from(error).toBody() });
    // The starter saves the logs and ends the cluster. If it has exited, the supervisor must end it.
    if (!process.connected) await end(1);
  }
}
