// Keeps a relay for the plugin's calls running: uses the one that an earlier agent has started, or starts a new one.

import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { builtFile } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { connected } from './local-socket';

export interface RelayKeeperOptions {
  readonly engineSocket: string;
  readonly agentSocket: string;
  readonly logger: Logger;
}

const checkEveryMs = 20;
/** A relay that does not listen after this long is started again. */
const startLimitMs = 5_000;
const nodeFlags = ['--no-warnings', '--v8-pool-size=1', '--max-semi-space-size=1'];

export class RelayKeeper {
  readonly #options: RelayKeeperOptions;
  /** An idle connection, which closes when the relay ends. */
  #connection: Socket | null = null;
  #isStopped = false;

  constructor(options: RelayKeeperOptions) {
    this.#options = options;
  }

  /** Resolves when the relay accepts calls. */
  async start(): Promise<void> {
    let startedAt = -startLimitMs;
    while (!this.#isStopped) {
      this.#connection = await connected(this.#options.engineSocket);
      if (this.#connection !== null) break;
      if (performance.now() - startedAt >= startLimitMs) {
        startedAt = performance.now();
        this.#startRelay();
      }
      await pause(checkEveryMs);
    }
    this.#connection?.once('close', () => void this.start());
  }

  /** The relay keeps running for the next start of the agent. */
  stop(): void {
    this.#isStopped = true;
    this.#connection?.destroy();
  }

  #startRelay(): void {
    const { engineSocket, agentSocket, logger } = this.#options;
    const program = fileURLToPath(builtFile('plugin-relay.js'));
    const args = [...nodeFlags, program, engineSocket, agentSocket];
    const relay = spawn(process.execPath, args, {
      cwd: '/',
      env: {},
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    relay.on('error', (fault) =>
      logger.error({ fault: fault.message }, 'failed to start the relay for Docker plugin calls'),
    );
    relay.unref();
    logger.info(
      { relay: relay.pid, socket: engineSocket },
      'started the relay for Docker plugin calls',
    );
  }
}
