// Starts Nest on Fastify and listens on an address and port, or on an inherited socket. The local cluster passes a socket
// because its gateway runs in a network namespace that cannot reach the machine's loopback interface.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, Server } from 'node:http';
import { createServer, type AddressInfo, type Server as Listener } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import type { DynamicModule } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { readKeyPair } from '@skein/machine';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { nestLogger, type ServiceLogger } from '@skein/service-boot';
import { EnrolmentFile } from './access/enrolment-file';
import type { GatewayConfig } from './gateway.config';
import { HttpHooks } from './http/http-hooks';
import { serveRelay } from './http/relay';
import { sendProblem, toSkeinError } from './errors/problem';
import {
  answerUnreadable,
  refuseExpectations,
  refusePlainHttp,
  requestTimeoutMs,
  serverOptions,
} from './http/unreadable';
import { bodyLimitBytes } from './routes/route';

/** Shorter than `stopLimitMs`, so that the answers can still be stored. */
const closeGraceMs = 3_500;
const listenAgainMs = 2_000;
const requestIdPattern = /^[A-Za-z0-9._:-]{1,64}$/;

type ListenConfig = Pick<GatewayConfig, 'httpAddress' | 'httpPort' | 'httpFd'>;

export interface RunningGateway {
  readonly server: Server;
  close(): Promise<void>;
}

export async function startHttp(
  module: DynamicModule,
  config: ListenConfig & Pick<GatewayConfig, 'tlsCert' | 'tlsKey' | 'tunnelPort'>,
  logger: ServiceLogger,
): Promise<RunningGateway> {
  const adapter = new FastifyAdapter({
    ...serverOf(config),
    requestTimeout: requestTimeoutMs,
    clientErrorHandler: answerUnreadable,
    bodyLimit: bodyLimitBytes,
    // The gateway has no middleware.
    skipMiddie: true,
    // Requests that arrive on open connections during a shutdown are answered.
    return503OnClosing: false,
    genReqId: (request: IncomingMessage) => requestId(request.headers['x-request-id']),
    // Routes are validated with Zod. Without compilers of our own, Fastify loads Ajv, which costs time and memory.
    schemaController: {
      compilersFactory: { buildValidator: noJsonSchemas, buildSerializer: noJsonSchemas },
    },
    routerOptions: { maxParamLength: 256, ignoreTrailingSlash: false },
    // A URL that can't be decoded is answered before any hook runs.
    frameworkErrors: (thrown: Error, request: FastifyRequest, reply: FastifyReply) =>
      sendProblem(reply.header('x-request-id', request.id), toSkeinError(thrown)),
  });
  const application = await NestFactory.create<NestFastifyApplication>(module, adapter, {
    bodyParser: false,
    logger: nestLogger(logger),
    abortOnError: false,
  });
  const fastify = adapter.getInstance();
  await application.get(HttpHooks).addTo(fastify);
  await application.init();
  await fastify.ready();
  const server = fastify.server as Server;
  refuseExpectations(server);
  if (server instanceof TlsServer) refusePlainHttp(server);
  const [host = '', ...others] = config.httpAddress.split(',').map((each) => each.trim());
  const { httpFd: fd, httpPort, tunnelPort } = config;
  const closeRelay = serveRelay(server, application.get(EnrolmentFile), {
    address: host,
    tunnelPort,
  });
  await once(server.listen(fd === undefined ? { host, port: httpPort } : { fd }), 'listening');
  const further = fd === undefined ? await listenAlso(server, others, logger) : [];
  for (const each of [server, ...further]) {
    each.on('error', ({ message, syscall }: NodeJS.ErrnoException) => {
      if (syscall !== 'listen') logger.error({ error: message }, 'failed to accept a connection');
    });
  }
  logger.info({ address: server.address() }, 'listening');
  const close = (): Promise<void> => {
    closeRelay();
    for (const each of further) each.close();
    return closeGently(server, application);
  };
  return { server, close };
}

/**
 * A server has one address. Listeners on further ones pass their connections to it. An address of
 * IPv6 may come late after a boot, or go for good, and must not keep the gateway from starting.
 */
async function listenAlso(
  server: Server,
  hosts: readonly string[],
  logger: ServiceLogger,
): Promise<Listener[]> {
  const { port } = server.address() as AddressInfo;
  const listeners: Listener[] = [];
  for (const host of hosts) {
    const listener = createServer({ noDelay: true }, (socket) => server.emit('connection', socket));
    listeners.push(listener);
    try {
      await once(listener.listen({ host, port }), 'listening');
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== 'EADDRNOTAVAIL') throw thrown;
      logger.warn({ address: host }, 'waiting for an address of the gateway');
      const again = setInterval(() => listener.listen({ host, port }), listenAgainMs).unref();
      for (const event of ['listening', 'close']) listener.on(event, () => clearInterval(again));
    }
  }
  return listeners;
}

/** Running requests get `closeGraceMs` to finish. Fastify closes connections only if it opened the listening socket itself. */
async function closeGently(server: Server, application: NestFastifyApplication): Promise<void> {
  const limit = setTimeout(() => server.closeAllConnections(), closeGraceMs);
  await application.close().finally(() => clearTimeout(limit));
}

/** HTTPS with both files, HTTP with neither. */
function serverOf({ tlsCert, tlsKey }: Pick<GatewayConfig, 'tlsCert' | 'tlsKey'>) {
  const pair = readKeyPair([tlsCert, 'SKEIN_TLS_CERT'], [tlsKey, 'SKEIN_TLS_KEY']);
  if (pair === undefined) return { http: serverOptions };
  return { https: { ...serverOptions, ...pair, minVersion: 'TLSv1.2' as const } };
}

function requestId(given: string | string[] | undefined): string {
  return typeof given === 'string' && requestIdPattern.test(given) ? given : randomUUID();
}

function noJsonSchemas(): never {
  throw new Error('routes are validated with Zod and must not have a JSON schema');
}
