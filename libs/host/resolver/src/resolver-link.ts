// The agent's connection to the resolver process (resolver-main.ts). Uses the process that an earlier agent has started, starts one if
// none answers, and replaces one of another version without a moment in which neither serves.

import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { builtFile, connected, readOwnFile } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import type { ResolverStatus } from '@skein/names';
import type {
  ResolverChange,
  ResolverMessage,
  ResolverQuestion,
  ResolverQuestions,
  ResolverSettings,
} from './resolver-protocol';

export interface ResolverLinkOptions {
  readonly settings: Omit<ResolverSettings, 'version'>;
  /** Everything that the agent knows, for a process that it has just connected to. */
  readonly state: () => ResolverChange[];
  /** Whether that is enough to replace a process. */
  readonly isStateWhole: () => boolean;
  readonly logger: Logger;
}

const retryMs = 20;
/** A process that does not start or answer in this time is replaced. */
const answerLimitMs = 10_000;
/** The registry waits a little longer for the agent. */
const questionLimitMs = 2_500;
/** After a change that nobody waits for. An answer to each would wake the agent once more for each attach. */
const confirmAfterMs = 1_000;
/** A small heap, since the process runs on every host. */
const nodeFlags = ['--no-warnings', '--v8-pool-size=1', '--max-semi-space-size=1'];

export class ResolverLink {
  /** The ids of the endpoints that have suffered from the limit of learned addresses lately. */
  limited: readonly string[] = [];
  readonly #options: ResolverLinkOptions;
  readonly #program = fileURLToPath(builtFile('resolver.js'));
  readonly #version: string;
  #connection: Socket | null = null;
  /** To the process of another version, which serves until this is closed. */
  #outdated: Socket | null = null;
  #unsent: ResolverChange[] = [];
  /** While changes were sent since the last question. */
  #unconfirmed: NodeJS.Timeout | undefined;
  /** One for each question whether the changes so far are applied. */
  #unanswered: (() => void)[] = [];
  /** By the id of each open question. */
  readonly #asking = new Map<number, (value: unknown) => void>();
  #questionCount = 0;
  #applied: Promise<void> = Promise.resolve();
  #connecting: Promise<void> | null = null;
  #startedAt = -Infinity;
  #isStopped = false;

  constructor(options: ResolverLinkOptions) {
    this.#options = options;
    // The program names its chunks by the hash of their content.
    const parts = [readOwnFile(this.#program), process.version, options.settings];
    this.#version = createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
  }

  /** Resolves when a process serves. Call it again when the state has become whole. */
  connect(): Promise<void> {
    this.#connecting ??= this.#connect().finally(() => (this.#connecting = null));
    return this.#connecting;
  }

  /**
   * The changes of one iteration of the event loop are applied together. Without a connection, the
   * next one gets the whole state.
   */
  send(change: ResolverChange): void {
    if (this.#connection === null) return;
    if (this.#unsent.push(change) === 1) setImmediate(() => this.#flush());
  }

  /** Resolves when the process has applied all changes so far, or has ended. */
  async applied(): Promise<void> {
    await this.#connecting;
    this.#flush();
    this.#confirm();
    await this.#applied;
  }

  /** Resolves with null if the process gives no answer in time. */
  async ask<Method extends keyof ResolverQuestions>(
    method: Method,
    ...values: Parameters<ResolverQuestions[Method]>
  ): Promise<Awaited<ReturnType<ResolverQuestions[Method]>> | null> {
    if (this.#connection === null) return null;
    const id = (this.#questionCount += 1);
    const answered = new Promise((resolve) => this.#asking.set(id, resolve));
    const limit = setTimeout(() => this.#asking.get(id)?.(null), questionLimitMs);
    this.#flush();
    this.#connection.write(
      `${JSON.stringify({ id, method, values } satisfies ResolverQuestion)}\n`,
    );
    const value = await answered;
    clearTimeout(limit);
    this.#asking.delete(id);
    return value as Awaited<ReturnType<ResolverQuestions[Method]>> | null;
  }

  /** The process keeps serving. */
  stop(): void {
    this.#isStopped = true;
    this.#flush();
    this.#connection?.end();
    this.#outdated?.destroy();
  }

  async #connect(): Promise<void> {
    const { settings, isStateWhole } = this.#options;
    while (!this.#isStopped && this.#connection === null) {
      const socket = await connected(settings.socket);
      const version = socket === null ? null : await this.#listen(socket);
      if (socket !== null && version === this.#version && !this.#isStopped) {
        this.#use(socket);
        return;
      }
      if (version !== null && !isStateWhole()) {
        socket?.destroy();
        return;
      }
      if (version !== null && this.#outdated === null) this.#outdated = socket;
      else socket?.destroy();
      if (!this.#isStopped && performance.now() - this.#startedAt >= answerLimitMs) this.#start();
      await pause(retryMs);
    }
  }

  /** Handles the messages of a process. Resolves with its version, or with null if it tells none. */
  #listen(socket: Socket): Promise<string | null> {
    socket.setTimeout(answerLimitMs, () => socket.destroy());
    const lines = createInterface({ input: socket }).on('error', () => socket.destroy());
    return new Promise((resolve) => {
      socket.once('close', () => resolve(null));
      lines.once('line', (first) => {
        socket.setTimeout(0);
        lines.on('line', (line) => socket === this.#connection && this.#receive(line));
        resolve((JSON.parse(first) as ResolverStatus).version);
      });
    });
  }

  #use(socket: Socket): void {
    this.#connection = socket;
    socket.once('close', () => {
      this.#connection = null;
      this.#unsent = [];
      this.limited = [];
      for (const resolve of this.#unanswered.splice(0)) resolve();
      if (this.#isStopped) return;
      this.#options.logger.warn({}, 'lost the connection to the resolver process');
      setTimeout(() => void this.connect(), retryMs);
    });
    this.#write(socket, this.#options.state());
    this.#confirm();
    void this.#applied.then(() => {
      if (this.#connection !== socket) return;
      this.#startedAt = -Infinity;
      this.#outdated?.destroy();
      this.#outdated = null;
    });
  }

  #receive(line: string): void {
    const message = JSON.parse(line) as ResolverMessage;
    if (message.kind === 'failure') this.#options.logger.failed(message.task, message.facts);
    else if (message.kind === 'answer') this.#asking.get(message.id)?.(message.value);
    else if (message.kind === 'limited') this.limited = message.endpointIds;
    else if (message.kind === 'applied') this.#unanswered.shift()?.();
  }

  #flush(): void {
    if (this.#connection === null || this.#unsent.length === 0) return;
    this.#write(this.#connection, this.#unsent.splice(0));
  }

  #write(socket: Socket, changes: readonly ResolverChange[]): void {
    this.#unconfirmed ??= setTimeout(() => this.#confirm(), confirmAfterMs).unref();
    if (changes.length > 0) socket.write(`${JSON.stringify(changes)}\n`);
  }

  /** Asks whether the changes so far are applied. */
  #confirm(): void {
    const [socket, unconfirmed] = [this.#connection, this.#unconfirmed];
    clearTimeout(unconfirmed);
    this.#unconfirmed = undefined;
    if (socket === null || unconfirmed === undefined || this.#isStopped) return;
    const limit = setTimeout(() => socket.destroy(), answerLimitMs).unref();
    this.#applied = new Promise<void>((resolve) => this.#unanswered.push(resolve)).then(() =>
      clearTimeout(limit),
    );
    socket.write('[]\n');
  }

  #start(): void {
    const { settings, logger } = this.#options;
    this.#startedAt = performance.now();
    const argument = JSON.stringify({ ...settings, version: this.#version });
    const child = spawn(process.execPath, [...nodeFlags, this.#program, argument], {
      cwd: '/',
      env: { PATH: process.env['PATH'] },
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    child.on('error', ({ message: fault }) =>
      logger.failed('start the resolver process', { fault }, 'error'),
    );
    child.unref();
    logger.info({ resolver: child.pid, socket: settings.socket }, 'started the resolver process');
  }
}
