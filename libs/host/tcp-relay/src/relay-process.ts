// The agent's side of the process that carries packets over TCP (relay-main.ts). Each question has
// all that the agent wants, so neither needs to know what an earlier agent has asked for.

import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { builtFile, connected, readOwnFile } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import type { PathSettings, PathState } from './packet-path';

export interface RelayQuestion {
  /** A process of another version ends. */
  readonly version: string;
  readonly paths: readonly PathSettings[];
}

const answerLimitMs = 1_000;
const startPollMs = 25;
/** A process that has not answered by then is replaced. */
const startLimitMs = 10_000;

export class RelayProcess {
  readonly #program = fileURLToPath(builtFile('tcp-relay.js'));
  /** The program names its chunks by the hash of their content. */
  readonly #version = createHash('sha256').update(readOwnFile(this.#program)).digest('hex');
  #startedAt = -Infinity;

  constructor(
    private readonly socket: string,
    private readonly logger: Logger,
  ) {}

  /** Starts a process if one is needed. Undefined if none has answered in time. */
  async keep(paths: readonly PathSettings[]): Promise<PathState[] | undefined> {
    const question = { version: this.#version, paths };
    const until = performance.now() + answerLimitMs;
    do {
      const states = await this.#ask(question);
      if (paths.length === 0) return [];
      if (states !== undefined) {
        this.#startedAt = -Infinity;
        return states;
      }
      if (performance.now() - this.#startedAt >= startLimitMs) this.#start();
      await delay(startPollMs);
    } while (performance.now() < until);
    return undefined;
  }

  async #ask(question: RelayQuestion): Promise<PathState[] | undefined> {
    const socket = await connected(this.socket);
    if (socket === null) return undefined;
    socket.setTimeout(startLimitMs, () => socket.destroy()).end(JSON.stringify(question));
    return (json(socket) as Promise<PathState[]>).catch(() => undefined);
  }

  #start(): void {
    const { socket, logger } = this;
    this.#startedAt = performance.now();
    const words = ['--no-warnings', '--v8-pool-size=1', this.#program, socket, this.#version];
    const child = spawn(process.execPath, words, {
      cwd: '/',
      env: {},
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    child.on('error', ({ message: fault }) => logger.failed('start the relay over TCP', { fault }));
    child.unref();
    logger.info({ process: child.pid }, 'started the relay over TCP');
  }
}
