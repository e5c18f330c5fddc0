// The HTTP server of the socket. A client that reads slowly or not at all holds little memory.

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { pipeline } from 'node:stream';
import type { Time } from '@skein/basics';
import { Catalog, type CatalogUpdate } from './catalog';
import { answerOf, apiVersion, type ApiSources } from './docker-api';
import { Events, type Subscriber } from './events';

export interface ApiServerOptions extends Omit<ApiSources, 'catalog'> {
  readonly time: Pick<Time, 'wallMs'>;
}

/** A proxy needs two. */
const maxConnections = 128;
/** A client with more unread events is disconnected. It then reads the list again. */
const maxUnreadBytes = 1_048_576;
const chunkLength = 65_536;

export class ApiServer {
  /** Idle connections stay open: a proxy that loses one between two inspections may drop a container. */
  readonly http = createServer({ keepAliveTimeout: 0 }, (request, response) =>
    this.#serve(request, response),
  );
  readonly #catalog = new Catalog();
  readonly #events = new Events();
  readonly #streams = new Set<ServerResponse>();

  /** It never exists without a whole list. */
  constructor(
    first: CatalogUpdate,
    private readonly options: ApiServerOptions,
  ) {
    this.#catalog.apply(first);
    this.http.maxConnections = maxConnections;
  }

  apply(update: CatalogUpdate): void {
    this.#events.publish(this.#catalog.apply(update), this.options.time.wallMs());
  }

  /** Finishes the answers that it has begun, and ends the streams of events, so that their clients connect again. */
  close(onClosed: () => void): void {
    this.http.close(onClosed);
    for (const stream of this.#streams) stream.destroy();
  }

  #serve({ method = '', url = '' }: IncomingMessage, response: ServerResponse): void {
    const answer = answerOf(method, url, { ...this.options, catalog: this.#catalog });
    response.setHeader('Api-Version', apiVersion).setHeader('OSType', 'linux');
    if (!this.http.listening) response.setHeader('Connection', 'close');
    if ('wants' in answer) return this.#stream(answer, response);
    const { status, type, body } = answer;
    response.statusCode = status;
    response.setHeader('Content-Type', type);
    if (body.length === 1) response.end(body[0]);
    else pipeline(chunksOf(body), response, () => undefined);
  }

  #stream(subscription: Omit<Subscriber, 'send'>, response: ServerResponse): void {
    if (!this.http.listening) return void response.destroy();
    response.setHeader('Content-Type', 'application/json').flushHeaders();
    const send = (line: string): void => {
      if (response.writableLength > maxUnreadBytes) response.destroy();
      else response.write(line);
    };
    const end = this.#events.subscribe({ ...subscription, send }, this.options.time.wallMs());
    this.#streams.add(response);
    // The socket's event, since a response that waits behind another one gets none.
    response.req.socket.once('close', () => {
      end();
      this.#streams.delete(response);
    });
  }
}

function* chunksOf(pieces: readonly string[]): Generator<string> {
  let chunk = '';
  for (const piece of pieces) {
    chunk += piece;
    if (chunk.length < chunkLength) continue;
    yield chunk;
    chunk = '';
  }
  yield chunk;
}
