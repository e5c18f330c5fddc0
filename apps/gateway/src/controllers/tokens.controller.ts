// Routes to create, list and revoke API tokens. Tokens from the gateway's configuration are not included.

import { Inject } from '@nestjs/common';
import {
  accessRequestSchema,
  accessViewSchema,
  idSchema,
  pageOf,
  revisionSchema,
  roles,
  SkeinError,
} from '@skein/contracts';
import * as z from 'zod';
import type { Body, Input, Params, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { pageQuery, revisionReply, type Paged } from '../routes/shapes';
import { TokenCache } from '../access/token-cache';

const tokenExample = {
  id: 'k7q2mzra',
  name: 'ci',
  role: 'operator' as const,
  created: { request: 'cli-8c2', at: 1_795_000_000_000 },
  by: 'local',
  expiresAt: 1_795_086_400_000,
  state: 'usable' as const,
};

const tokenParams = z.strictObject({
  token: idSchema.meta({ description: 'Id of a token.', example: 'k7q2mzra' }),
});

@ApiController('tokens')
export class TokensController {
  constructor(@Inject(TokenCache) private readonly tokens: TokenCache) {}

  @Route('POST', '/v1/tokens', {
    summary: 'Creates an API token with a role.',
    description:
      'Creates an API token with a role. The token is only shown in this answer; only a digest of it is stored. `Idempotency-Key` is ' +
      'ignored: a repeated request creates another token.',
    role: 'admin',
    body: accessRequestSchema,
    bodyExample: { name: 'ci', role: 'operator', ttlMs: 86_400_000 },
    status: 201,
    returns: 'The token.',
    reply: accessViewSchema.extend({ token: z.string(), revision: revisionSchema }),
    example: {
      ...tokenExample,
      token: 'skein-k7q2mzra-x3yL0Qk2fO8m7y0bq9h5wJz1rVt4uXn6pKc2sDa8eG0',
      revision: 44,
    },
    location: ({ id }) => `/v1/tokens/${id}`,
    errors: ['tokens_exhausted', 'no_leader', 'no_space'],
    isUnkeyed: true,
  })
  createToken({ body }: Body<typeof accessRequestSchema>, { caller, requestId }: RouteContext) {
    if (body.networks !== undefined && body.role === 'admin') {
      const message = 'A token for some networks has the role viewer or operator';
      throw new SkeinError('invalid_request', message, { field: 'role' });
    }
    if (body.networks === undefined && body.ports !== undefined) {
      const message = 'Only a token for some networks is limited to ports';
      throw new SkeinError('invalid_request', message, { field: 'ports' });
    }
    return this.tokens.create(body, { ...caller, requestId });
  }

  @Route('GET', '/v1/tokens', {
    summary: 'Lists API tokens with their roles and last use, without their secrets.',
    role: 'viewer',
    query: pageQuery,
    returns: 'A page of tokens. `cursor` is set if there are more.',
    reply: z.object({
      tokens: z.array(accessViewSchema),
      cursor: z.string().optional(),
      revision: revisionSchema,
    }),
    example: { tokens: [tokenExample], revision: 44 },
    errors: ['no_leader'],
  })
  async listTokens({ query: { limit = 100, cursor } }: Paged) {
    const { tokens, revision } = await this.tokens.list();
    const { items, ...rest } = pageOf(tokens, ({ id }) => id, { limit, cursor });
    return { tokens: items, ...rest, revision };
  }

  @Route('GET', '/v1/tokens/self', {
    summary:
      'Shows the name, the role and the networks of the token that the request was sent with.',
    role: 'viewer',
    returns: 'The token.',
    reply: z.object({
      name: z.string(),
      role: z.enum(roles),
      networks: z.array(z.string()).optional(),
    }),
    example: { name: 'ci', role: 'operator' },
  })
  showOwnToken(_: Input, { caller: { name, role, networks } }: RouteContext) {
    return { name, role, networks: networks && [...networks] };
  }

  @Route('DELETE', '/v1/tokens/{token}', {
    summary: 'Revokes a token immediately and closes all streams that were opened with it.',
    role: 'admin',
    params: tokenParams,
    returns: 'Revision of the change.',
    reply: revisionReply,
    example: { revision: 45 },
    errors: ['token_not_found', 'no_leader'],
  })
  revokeToken({ params }: Params<typeof tokenParams>, { caller }: RouteContext) {
    return this.tokens.revoke(params.token, caller.author);
  }
}
