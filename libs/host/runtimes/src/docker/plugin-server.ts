// HTTP server on the plugin's socket. Docker engines send no content type and sometimes no body, and expect errors in a reply with
// status 200. The plugin core decides how calls are answered.

import { rmSync } from 'node:fs';
import { listenAt } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import fastify from 'fastify';
import type { CallHandler, PluginServer } from './docker-ports';
import { errorBody } from './plugin-core';

const maxBodyBytes = 256 * 1_024;

export function pluginServer(socket: string, handler: CallHandler, logger: Logger): PluginServer {
  const server = fastify({
    bodyLimit: maxBodyBytes,
    forceCloseConnections: true,
    return503OnClosing: false,
  });
  server.removeAllContentTypeParsers();
  server.addContentTypeParser('*', { parseAs: 'string' }, (_request, body, done) =>
    done(null, body),
  );
  server.post<{ Params: { method: string } }>('/:method', async (request, reply) => {
    const { method } = request.params;
    const body = typeof request.body === 'string' ? request.body : '';
    const answered = await handler(method, body);
    return reply
      .code(answered === null ? 404 : 200)
      .type('application/vnd.docker.plugins.v1.2+json')
      .send(JSON.stringify(answered ?? errorBody(method, `unknown method ${method}`)));
  });
  return {
    async start() {
      await listenAt(socket, (path) => server.listen({ path }));
      server.server.on('error', ({ message }) =>
        logger.failed('accept a connection of the Docker engine', { fault: message }, 'error'),
      );
    },
    // Calls in progress get no answer. The proxy repeats them when the agent has restarted.
    async stop() {
      await server.close();
      rmSync(socket, { force: true });
    },
  };
}
