// Routes for join tokens, with which new hosts join the cluster. A token is shown only when it is created; its digest is stored.

import {
  createJoinTokenContract,
  idSchema,
  listJoinTokensContract,
  pageOf,
  readLongList,
  revokeJoinTokenContract,
} from '@skein/contracts';
import * as z from 'zod';
import { defineRoute, type Route } from '../http/route';
import { noParams, noQuery, pageQuery, present } from '../http/shapes';

const tokenExample = {
  id: '4kz0w1qd',
  uses: 1,
  usesLeft: 1,
  expiresAt: 1_795_003_600_000,
  created: { request: 'r-91', at: 1_795_000_000_000 },
  state: 'usable' as const,
};

const createJoinToken = defineRoute({
  method: 'POST',
  path: '/v1/join-tokens',
  operation: 'createJoinToken',
  tag: 'hosts',
  summary: 'Creates a join token for new hosts.',
  description:
    'Creates a join token for new hosts. The token is only shown in this answer. `Idempotency-Key` is ignored: a repeated request creates another token.',
  role: 'admin',
  params: noParams,
  query: noQuery,
  body: createJoinTokenContract.request,
  bodyExample: { host: 'h4', ttlMs: 3_600_000 },
  isUnkeyed: true,
  success: {
    status: 201,
    description: 'The join token.',
    schema: createJoinTokenContract.reply,
    example: {
      ...tokenExample,
      token: 'skein-join-4kz0w1qd-x3yL0Qk2fO8m7y0bq9h5wJz1rVt4uXn6pKc2sDa8eG0',
      revision: 44,
    },
  },
  errors: ['joining_disabled', 'unknown_outcome'],
  handle: async ({ body }, { ask }) => {
    const made = await ask(createJoinTokenContract, present(body));
    return { body: made, location: `/v1/join-tokens/${made.id}` };
  },
});

const listJoinTokens = defineRoute({
  method: 'GET',
  path: '/v1/join-tokens',
  operation: 'listJoinTokens',
  tag: 'hosts',
  summary:
    'Lists join tokens without their secrets. Expired and revoked tokens are listed for one more day.',
  role: 'viewer',
  params: noParams,
  query: z.strictObject(pageQuery),
  success: {
    status: 200,
    description: 'The join tokens.',
    schema: listJoinTokensContract.reply,
    example: { tokens: [tokenExample], revision: 44 },
  },
  errors: [],
  handle: async ({ query: { limit = 100, cursor } }, { ask }) => {
    const { tokens, revision } = await readLongList('tokens', (part) =>
      ask(listJoinTokensContract, part),
    );
    const { items, ...rest } = pageOf(tokens, ({ id }) => id, { limit, cursor });
    return { body: { tokens: items, ...rest, revision } };
  },
});

const revokeJoinToken = defineRoute({
  method: 'DELETE',
  path: '/v1/join-tokens/{token}',
  operation: 'revokeJoinToken',
  tag: 'hosts',
  summary: 'Revokes a join token. Hosts that have joined with it stay in the cluster.',
  role: 'admin',
  params: z.strictObject({
    token: idSchema.meta({ description: 'Id of a join token.', example: '4kz0w1qd' }),
  }),
  query: noQuery,
  success: {
    status: 200,
    description: 'Revision of the change.',
    schema: revokeJoinTokenContract.reply,
    example: { revision: 45 },
  },
  errors: ['join_token_unknown'],
  handle: async ({ params: { token } }, { ask }) => ({
    body: await ask(revokeJoinTokenContract, { id: token }),
  }),
});

export const joinTokenRoutes: readonly Route[] = [createJoinToken, listJoinTokens, revokeJoinToken];
