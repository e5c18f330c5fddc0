// Routes for `skein forward`. The gateway keeps nothing about a connection, so its client can go on with another gateway.

import { Inject } from '@nestjs/common';
import {
  closeForwardContract,
  forwardBytesSchema,
  forwardLimits,
  getHostContract,
  idSchema,
  openForwardContract,
  readForwardBytesContract,
  readForwardContract,
  SkeinError,
  writeForwardBytesContract,
  writeForwardContract,
  type Contract,
  type ReplyOf,
  type RequestOf,
} from '@skein/contracts';
import { expectBulkData } from '@skein/machine';
import { Messenger } from '@skein/messaging';
import * as z from 'zod';
import { bytesType, type Body, type Params, type Query, type RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { TokenCache } from '../access/token-cache';
import type { InNetwork } from '../routes/path-parameters';

const { chunkBytes, requestBytes, readsAtOnce, writesAhead, waitMs, idleMs } = forwardLimits;
const openBody = openForwardContract.request.pick({ target: true, port: true, dryRun: true });
const readBody = readForwardContract.request.pick({ chunk: true });
const writeBody = writeForwardContract.request.pick({ chunk: true, data: true, isEnd: true });
const bytes = forwardBytesSchema.meta({ type: 'string', contentMediaType: bytesType });
const writeQuery = z.strictObject({
  chunk: z
    .string()
    .regex(/^\d{1,15}$/)
    .meta({ description: 'The number of the first chunk.', example: '0' }),
});
const forwardParams = z.strictObject({
  host: idSchema.meta({ description: 'The `host` of the connection.', example: 'h1' }),
  forward: idSchema.meta({ description: 'The `id` of the connection.', example: 'k3x9d0qa' }),
});
type OfForward = Params<typeof forwardParams>;

const ofConnection = {
  role: 'operator',
  params: forwardParams,
  errors: ['forward_not_found'],
  isUnkeyed: true,
} as const;

@ApiController('endpoints')
export class ForwardsController {
  constructor(
    @Inject(Messenger) private readonly messenger: Pick<Messenger, 'request'>,
    @Inject(TokenCache) private readonly tokens: Pick<TokenCache, 'onEnd'>,
  ) {}

  @Route('POST', '/v1/networks/{network}/forwards', {
    summary: 'Opens a TCP connection to a service or a container, as `skein forward` does.',
    description: `Opens a TCP connection to a service or a container, as \`skein forward\` does. Only the token that has opened it can use it. It is closed after ${idleMs / 1_000} s without a read or a write.`,
    role: 'operator',
    body: openBody,
    bodyExample: { target: 'db', port: 5432 },
    returns: 'The connection, and the endpoint that has accepted it.',
    reply: openForwardContract.reply,
    example: { id: 'k3x9d0qa', host: 'h1', endpoint: 'shop-db-1', address: '10.1.0.5' },
    errors: ['endpoint_not_found', 'connect_failed', 'limit_reached'],
    resume: (earlier) => earlier.run(),
  })
  openForward({ params, body }: InNetwork & Body<typeof openBody>, context: RouteContext) {
    const { ask, newId, caller, request } = context;
    const who = { token: caller.id, by: caller.name, from: request.ip };
    return ask(openForwardContract, { ...params, ...body, ...who, forward: newId() });
  }

  @Route('POST', '/v1/hosts/{host}/forwards/{forward}:read', {
    summary: 'Waits for a chunk of what the container has sent.',
    description: `Waits up to ${waitMs / 1_000} s for a chunk of what the container has sent. Chunks are numbered from 0. A client may wait for ${readsAtOnce} at once, and asks for chunk N + ${readsAtOnce} only when it has chunk N.`,
    ...ofConnection,
    isUnlogged: true,
    body: readBody,
    bodyExample: { chunk: 0 },
    returns: 'The data in base64, or `isEnd`. If the answer has neither, ask again.',
    reply: readForwardContract.reply,
    example: { data: 'K1BPTkcNCg==' },
  })
  readForward({ params, body }: OfForward & Body<typeof readBody>, context: RouteContext) {
    return this.#askAgent(readForwardContract, params, body, context);
  }

  @Route('POST', '/v1/hosts/{host}/forwards/{forward}:write', {
    summary: 'Sends the next chunk to the container.',
    description: `Sends the next chunk to the container: up to ${chunkBytes / 1_024} KiB in base64. Chunks are numbered from 0. \`isEnd\` closes this direction, and an empty chunk only keeps the connection open.`,
    ...ofConnection,
    isUnlogged: true,
    body: writeBody,
    bodyExample: { chunk: 0, data: 'UElORw0K' },
    returns: 'Whether the container has taken the chunk. If not, repeat the request.',
    reply: writeForwardContract.reply,
    example: { isWritten: true },
  })
  writeForward({ params, body }: OfForward & Body<typeof writeBody>, context: RouteContext) {
    return this.#askAgent(writeForwardContract, params, body, context);
  }

  @Route('POST', '/v1/hosts/{host}/forwards/{forward}:read-bytes', {
    summary: 'Waits for a chunk of what the container has sent, and returns it as bytes.',
    description: `Like \`:read\`, but faster: a chunk has up to ${requestBytes / 1_024} KiB, and is not encoded. Use it if the connection has \`takesBytes\`.`,
    ...ofConnection,
    isUnlogged: true,
    body: readBody,
    bodyExample: { chunk: 0 },
    returns: 'The bytes. If there are none, the answer is JSON: ask again unless it has `isEnd`.',
    mediaType: bytesType,
    reply: bytes,
    example: '+PONG',
    asJson: { schema: readForwardContract.reply.pick({ isEnd: true }), example: { isEnd: true } },
  })
  async readForwardBytes(
    { params, body }: OfForward & Body<typeof readBody>,
    context: RouteContext,
  ) {
    const chunk = await this.#askAgent(readForwardBytesContract, params, body, context);
    return chunk.bytes ?? chunk;
  }

  @Route('POST', '/v1/hosts/{host}/forwards/{forward}:write-bytes', {
    summary: 'Sends chunks to the container as bytes.',
    description: `Like \`:write\`, but faster: the body is up to ${requestBytes / 1_024} KiB of \`${bytesType}\`. Each ${chunkBytes / 1_024} KiB of it count as a chunk, and so does the rest. A client may send ${writesAhead} chunks before the first one is written. Use it if the connection has \`takesBytes\`.`,
    ...ofConnection,
    isUnlogged: true,
    query: writeQuery,
    body: bytes,
    takesBytes: true,
    bodyExample: Buffer.from('PING'),
    returns:
      'Whether the container has taken the chunks. If not, repeat the request once all earlier chunks are written.',
    reply: writeForwardBytesContract.reply,
    example: { isWritten: true },
  })
  writeForwardBytes(
    { params, query, body }: OfForward & Query<typeof writeQuery> & Body<typeof bytes>,
    context: RouteContext,
  ) {
    const chunks = { chunk: Number(query.chunk), bytes: body };
    return this.#askAgent(writeForwardBytesContract, params, chunks, context);
  }

  @Route('DELETE', '/v1/hosts/{host}/forwards/{forward}', {
    summary: 'Closes a forwarded connection.',
    description:
      'Closes a forwarded connection. Unless `isEnd` was written, the container gets a reset.',
    role: 'operator',
    params: forwardParams,
    returns: 'Nothing, also if it was closed already.',
    reply: closeForwardContract.reply,
    example: {},
  })
  closeForward({ params }: OfForward, context: RouteContext) {
    return this.#askAgent(closeForwardContract, params, {}, context).catch((error: SkeinError) => {
      if (error.code !== 'forward_not_found') throw error;
      return {};
    });
  }

  /** A request that waits fails as soon as its token is revoked. */
  #askAgent<C extends Contract>(
    contract: C,
    { host, forward }: OfForward['params'],
    body: Omit<RequestOf<C>, 'forward' | 'token'>,
    { ask, caller, requestId }: RouteContext,
  ): Promise<ReplyOf<C>> {
    expectBulkData();
    const request = { ...body, forward, token: caller.id } as RequestOf<C>;
    return new Promise((resolve, reject) => {
      const cancel = this.tokens.onEnd(caller, 'operator', reject);
      this.messenger
        .request(contract, request, { instance: host, requestId })
        .catch((thrown: unknown) => explained(SkeinError.from(thrown), host, ask))
        .then(resolve, reject)
        .finally(cancel);
    });
  }
}

/** A client repeats a request that no agent answers. That is useless if the cluster has no such host. */
async function explained(
  error: SkeinError,
  host: string,
  ask: RouteContext['ask'],
): Promise<never> {
  if (error.code !== 'unavailable') throw error;
  const mayExist = await ask(getHostContract, { host }).then(
    ({ id }) => id === host,
    (thrown: unknown) => SkeinError.from(thrown).code !== 'host_not_found',
  );
  throw mayExist ? error : new SkeinError('forward_not_found', `No host has the id ${host}`);
}
