// HTTP server on the plugin's socket. Docker engines send no content type and sometimes no body, and expect errors in a reply with
// status 200. The plugin core decides how calls are answered.

import { rmSync } from 'node:fs';
import { listenAt } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import fastify, { type FastifyInstance } from 'fastify';
import type { CallHandler } from './docker-ports';
import { errorBody } from './plugin-core';

export interface PluginServerOptions {
  readonly socket: string;
  readonly handler: CallHandler;
  readonly logger: Logger;
}

const maxBodyBytes = 256 * 1_024;

export class PluginServer {
  readonly #server: FastifyInstance;

  constructor(private readonly options: PluginServerOptions) {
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
      const answered = await options.handler(method, body);
      return reply
        .code(answered === null ? 404 : 200)
        .type('application/vnd.docker.plugins.v1.2+json')
        .send(JSON.stringify(answered ?? errorBody(method, `unknown method ${method}`)));
    });
  }

  async start(): Promise<void> {
    const { socket, logger } = this.options;
    await listenAt(socket, (path) => this.#server.listen({ path }));
    this.#server.server.on('error', ({ message }) =>
      logger.failed('accept a connection of the Docker engine', { fault: message }, 'error'),
    );
  }

  /** Calls in progress get no answer. The proxy repeats them when the agent has restarted. */
  async stop(): Promise<void> {
    await this.#server.close();
    rmSync(this.options.socket, { force: true });
  }
}
