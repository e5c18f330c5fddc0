// HTTP server on the plugin's socket. Docker engines send no content type and sometimes no body, and expect errors in a reply with
// status 200. The plugin core decides how calls are answered.
// It is Node's own server, since Fastify would add several MiB to each agent for this one route.

import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { listenAt } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import type { CallHandler } from './docker-ports';
import { errorBody } from './plugin-core';

export interface PluginServerOptions {
  readonly socket: string;
  readonly handler: CallHandler;
  readonly logger: Logger;
}

const maxBodyBytes = 256 * 1_024;
/** Only root can connect, and the proxy holds a silent connection to see that the agent runs. */
const timeouts = { requestTimeout: 0, headersTimeout: 0, keepAliveTimeout: 72_000 };

export class PluginServer {
  readonly #server: Server;

  constructor(private readonly options: PluginServerOptions) {
    this.#server = createServer(timeouts, (request, response) => {
      const send = ([status, body]: [number, object]): void => {
        response.statusCode = status;
        response.setHeader('content-type', 'application/vnd.docker.plugins.v1.2+json');
        response.end(JSON.stringify(body));
      };
      this.#answer(request).then(send, (thrown: unknown) => send([500, { Err: String(thrown) }]));
    });
  }

  async start(): Promise<void> {
    const { socket, logger } = this.options;
    await listenAt(socket, (path) => once(this.#server.listen(path), 'listening'));
    this.#server.on('error', ({ message }) =>
      logger.failed('accept a connection of the Docker engine', { fault: message }, 'error'),
    );
  }

  /** Calls in progress get no answer. The proxy repeats them when the agent has restarted. */
  async stop(): Promise<void> {
    await new Promise((resolve) => this.#server.close(resolve).closeAllConnections());
    rmSync(this.options.socket, { force: true });
  }

  /** Returns the status and the body. */
  async #answer(request: IncomingMessage): Promise<[number, object]> {
    const method = request.url?.slice(1) ?? '';
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of request as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes <= maxBodyBytes) chunks.push(chunk);
    }
    if (bytes > maxBodyBytes) return [413, errorBody(method, 'the call is too large')];
    const body = Buffer.concat(chunks).toString();
    const answered = request.method === 'POST' ? await this.options.handler(method, body) : null;
    return answered === null
      ? [404, errorBody(method, `unknown method ${method}`)]
      : [200, answered];
  }
}
