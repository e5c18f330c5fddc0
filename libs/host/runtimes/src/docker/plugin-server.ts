// HTTP server on the plugin's socket. Docker engines send no content type and sometimes no body, and expect errors in a reply with
// status 200. The plugin core decides how calls are answered.

import { rmSync } from 'node:fs';
import type { TimeLimit } from '@skein/agent';
import { listenAt } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import fastify, { type FastifyInstance } from 'fastify';
import { errorBody, isMethod, readCall, type Call } from './plugin-core';

export interface PluginServerOptions {
  readonly socket: string;
  /** Time limit of a call that arrives now. */
  readonly newLimit: () => TimeLimit;
  /** Returns the body of the reply. Rejects with the error text for the engine. */
  readonly answer: (call: Call, limit: TimeLimit) => Promise<object>;
  readonly logger: Logger;
}

const maxBodyBytes = 256 * 1_024;

export class PluginServer {
  readonly #options: PluginServerOptions;
  readonly #server: FastifyInstance;

  constructor(options: PluginServerOptions) {
    this.#options = options;
    this.#server = fastify({
      bodyLimit: maxBodyBytes,
      forceCloseConnections: true,
      return503OnClosing: false,
    });
    this.#server.removeAllContentTypeParsers();
    this.#server.addContentTypeParser('*', { parseAs: 'string' }, (_request, body, done) =>
      done(null, body),
    );
    this.#server.post<{ Params: { method: string } }>('/:method', async (request, reply) => {
      const { method } = request.params;
      const body = typeof request.body === 'string' ? request.body : '';
      const answered = await this.#answer(method, body);
      return reply
        .code(answered === null ? 404 : 200)
        .type('application/vnd.docker.plugins.v1.2+json')
        .send(JSON.stringify(answered ?? errorBody(method, `unknown method ${method}`)));
    });
  }

  async start(): Promise<void> {
    const { socket, logger } = this.#options;
    await listenAt(socket, (path) => this.#server.listen({ path }));
    this.#server.server.on('error', ({ message }) =>
      logger.error({ fault: message }, 'failed to accept a connection of the Docker engine'),
    );
  }

  /** Calls in progress get no answer. The proxy repeats them when the agent has restarted. */
  async stop(): Promise<void> {
    await this.#server.close();
    rmSync(this.#options.socket, { force: true });
  }

  /** Null for an unknown method. Never rejects. */
  async #answer(method: string, body: string): Promise<object | null> {
    if (!isMethod(method)) return null;
    const read = readCall(method, body);
    if (!read.ok) return errorBody(method, `invalid_request: ${read.field}: ${read.message}`);
    try {
      return await this.#inTime(read.call);
    } catch (thrown) {
      const message = thrown instanceof Error ? thrown.message : String(thrown);
      this.#options.logger.warn({ method, fault: message }, 'refused a call of the Docker engine');
      return errorBody(method, message);
    }
  }

  async #inTime(call: Call): Promise<object> {
    const { newLimit, answer } = this.#options;
    const [limit, startMs] = [newLimit(), performance.now()];
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      // The limit may have been extended meanwhile.
      const check = (): void => {
        const [leftMs, ms] = [limit.remainingMs(), Math.round(performance.now() - startMs)];
        if (leftMs > 0) timer = setTimeout(check, leftMs);
        else reject(new Error(`deadline_exceeded: no answer within ${ms} ms`));
      };
      check();
    });
    try {
      return await Promise.race([answer(call, limit), late]);
    } finally {
      clearTimeout(timer);
    }
  }
}
