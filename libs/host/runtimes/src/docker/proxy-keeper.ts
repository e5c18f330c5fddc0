// Keeps a proxy for the plugin's calls running: uses the one that an earlier agent has started, or starts a new one.

import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { builtFile, connected } from '@skein/machine';
import type { Logger } from '@skein/messaging';

export interface ProxyKeeperOptions {
  readonly engineSocket: string;
  readonly agentSocket: string;
  readonly logger: Logger;
}

const checkEveryMs = 20;
/** A proxy that does not listen after this long is started again. */
const startLimitMs = 5_000;
const nodeFlags = ['--no-warnings', '--v8-pool-size=1', '--max-semi-space-size=1'];

export class ProxyKeeper {
  /** An idle connection, which closes when the proxy ends. */
  #connection: Socket | null = null;
  #isStopped = false;

  constructor(private readonly options: ProxyKeeperOptions) {}

  /** Resolves when the proxy accepts calls. */
  async start(): Promise<void> {
    let startedAt = -startLimitMs;
    while (!this.#isStopped) {
      this.#connection = await connected(this.options.engineSocket);
      if (this.#connection !== null) break;
      if (performance.now() - startedAt >= startLimitMs) {
        startedAt = performance.now();
        this.#startProxy();
      }
      await pause(checkEveryMs);
    }
    this.#connection?.once('close', () => void this.start());
  }

  /** The proxy keeps running for the next start of the agent. */
  stop(): void {
    this.#isStopped = true;
    this.#connection?.destroy();
  }

  #startProxy(): void {
    const { engineSocket, agentSocket, logger } = this.options;
    const program = fileURLToPath(builtFile('plugin-proxy.js'));
    const args = [...nodeFlags, program, engineSocket, agentSocket];
    const proxy = spawn(process.execPath, args, {
      cwd: '/',
      env: {},
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    proxy.on('error', (fault) =>
      logger.failed('start the proxy for Docker plugin calls', { fault: fault.message }, 'error'),
    );
    proxy.unref();
    logger.info(
      { proxy: proxy.pid, socket: engineSocket },
      'started the proxy for Docker plugin calls',
    );
  }
}
