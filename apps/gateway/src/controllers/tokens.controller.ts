// Routes to create, list and revoke API tokens. Tokens from the gateway's configuration are not included.

import {
  accessRequestSchema,
  accessViewSchema,
  idSchema,
  pageOf,
  revisionSchema,
  roles,
} from '@skein/contracts';
import * as z from 'zod';
import { defineRoute, type Route } from '../http/route';
import { noParams, noQuery, pageQuery } from '../http/shapes';

const tokenExample = {
  id: 'k7q2mzra',
  name: 'ci',
  role: 'operator' as const,
  created: { request: 'cli-8c2', at: 1_795_000_000_000 },
  by: 'local',
  expiresAt: 1_795_086_400_000,
  state: 'usable' as const,
};

const createToken = defineRoute({
  method: 'POST',
  path: '/v1/tokens',
  operation: 'createToken',
  tag: 'tokens',
  summary: 'Creates an API token with a role.',
  description:
    'Creates an API token with a role. The token is only shown in this answer; only a digest of it is stored. `Idempotency-Key` is ' +
    'ignored: a repeated request creates another token.',
  role: 'admin',
  params: noParams,
  query: noQuery,
  body: accessRequestSchema,
  bodyExample: { name: 'ci', role: 'operator', ttlMs: 86_400_000 },
  isUnkeyed: true,
  success: {
    status: 201,
    description: 'The token.',
    schema: accessViewSchema.extend({ token: z.string(), revision: revisionSchema }),
    example: {
      ...tokenExample,
      token: 'skein-k7q2mzra-x3yL0Qk2fO8m7y0bq9h5wJz1rVt4uXn6pKc2sDa8eG0',
      revision: 44,
    },
  },
  errors: ['tokens_exhausted', 'no_leader', 'no_space', 'unknown_outcome'],
  handle: async ({ body }, { tokens, caller, requestId }) => {
    const made = await tokens.create(body, { name: caller.name, requestId });
    return { body: made, location: `/v1/tokens/${made.id}` };
  },
});

const listTokens = defineRoute({
  method: 'GET',
  path: '/v1/tokens',
  operation: 'listTokens',
  tag: 'tokens',
  summary: 'Lists API tokens with their roles and last use, without their secrets.',
  role: 'viewer',
  params: noParams,
  query: z.strictObject(pageQuery),
  success: {
    status: 200,
    description: 'A page of tokens. `cursor` is set if there are more.',
    schema: z.object({
      tokens: z.array(accessViewSchema),
      cursor: z.string().optional(),
      revision: revisionSchema,
    }),
    example: { tokens: [tokenExample], revision: 44 },
  },
  errors: ['no_leader'],
  handle: async ({ query: { limit = 100, cursor } }, { tokens }) => {
    const { tokens: all, revision } = await tokens.list();
    const { items, ...rest } = pageOf(all, ({ id }) => id, { limit, cursor });
    return { body: { tokens: items, ...rest, revision } };
  },
});

const showOwnToken = defineRoute({
  method: 'GET',
  path: '/v1/tokens/self',
  operation: 'showOwnToken',
  tag: 'tokens',
  summary: 'Shows the name and the role of the token that the request was sent with.',
  role: 'viewer',
  params: noParams,
  query: noQuery,
  success: {
    status: 200,
    description: 'The token.',
    schema: z.object({ name: z.string(), role: z.enum(roles) }),
    example: { name: 'ci', role: 'operator' },
  },
  errors: [],
  handle: (_, { caller: { name, role } }) => Promise.resolve({ body: { name, role } }),
});

const revokeToken = defineRoute({
  method: 'DELETE',
  path: '/v1/tokens/{token}',
  operation: 'revokeToken',
  tag: 'tokens',
  summary: 'Revokes a token immediately and closes all streams that were opened with it.',
  role: 'admin',
  params: z.strictObject({
    token: idSchema.meta({ description: 'Id of a token.', example: 'k7q2mzra' }),
  }),
  query: noQuery,
  success: {
    status: 200,
    description: 'Revision of the change.',
    schema: z.object({ revision: revisionSchema }),
    example: { revision: 45 },
  },
  errors: ['token_not_found', 'no_leader', 'unknown_outcome'],
  handle: async ({ params: { token } }, { tokens }) => ({ body: await tokens.revoke(token) }),
});

export const tokenRoutes: readonly Route[] = [createToken, listTokens, showOwnToken, revokeToken];
