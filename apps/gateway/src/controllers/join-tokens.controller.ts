// Routes for join tokens, with which new hosts join the cluster. A token is shown only when it is created; its digest is stored.

import { Inject } from '@nestjs/common';
import {
  createJoinTokenContract,
  idSchema,
  listJoinTokensContract,
  pageOf,
  readLongList,
  revokeJoinTokenContract,
} from '@skein/contracts';
import * as z from 'zod';
import { EnrolmentFile } from '../access/enrolment-file';
import type { Body, Params, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { pageQuery, type Paged } from '../routes/shapes';

const tokenExample = {
  id: '4kz0w1qd',
  uses: 1,
  usesLeft: 1,
  expiresAt: 1_795_003_600_000,
  created: { request: 'r-91', at: 1_795_000_000_000 },
  state: 'usable' as const,
};

const tokenParams = z.strictObject({
  token: idSchema.meta({ description: 'Id of a join token.', example: '4kz0w1qd' }),
});

const tokenBody = createJoinTokenContract.request.extend({
  declares: z.boolean().optional().meta({
    description:
      'Whether engines of these hosts may create networks. Default: only in clusters made by `skein init`.',
  }),
});
const tokenReply = createJoinTokenContract.reply.extend({
  clusterToken: z.string().optional().meta({
    description: 'The token for `skein join`. Only in clusters made by `skein init`.',
  }),
});

@ApiController('hosts')
export class JoinTokensController {
  constructor(@Inject(EnrolmentFile) private readonly enrolment: EnrolmentFile) {}

  @Route('POST', '/v1/join-tokens', {
    summary: 'Creates a join token for new hosts.',
    description:
      'Creates a join token for new hosts. The token is only shown in this answer. `Idempotency-Key` is ignored: a repeated request creates another token.',
    role: 'admin',
    body: tokenBody,
    bodyExample: { host: 'h4', ttlMs: 3_600_000 },
    status: 201,
    returns: 'The join token.',
    reply: tokenReply,
    example: {
      ...tokenExample,
      token: 'skein-join-4kz0w1qd-x3yL0Qk2fO8m7y0bq9h5wJz1rVt4uXn6pKc2sDa8eG0',
      revision: 44,
    },
    location: ({ id }) => `/v1/join-tokens/${id}`,
    errors: ['joining_disabled'],
    isUnkeyed: true,
  })
  async createJoinToken({ body }: Body<typeof tokenBody>, { ask }: RouteContext) {
    const { exists } = this.enrolment;
    const made = await ask(createJoinTokenContract, { ...body, declares: body.declares ?? exists });
    return exists ? { ...made, clusterToken: this.enrolment.clusterTokenOf(made.token) } : made;
  }

  @Route('GET', '/v1/join-tokens', {
    summary:
      'Lists join tokens without their secrets. Expired and revoked tokens are listed for one more day.',
    role: 'viewer',
    query: pageQuery,
    returns: 'The join tokens.',
    reply: listJoinTokensContract.reply,
    example: { tokens: [tokenExample], revision: 44 },
  })
  async listJoinTokens({ query: { limit = 100, cursor } }: Paged, { ask }: RouteContext) {
    const { tokens, revision } = await readLongList('tokens', (page) =>
      ask(listJoinTokensContract, page),
    );
    const { items, ...rest } = pageOf(tokens, ({ id }) => id, { limit, cursor });
    return { tokens: items, ...rest, revision };
  }

  @Route('DELETE', '/v1/join-tokens/{token}', {
    summary: 'Revokes a join token. Hosts that have joined with it stay in the cluster.',
    role: 'admin',
    params: tokenParams,
    returns: 'Revision of the change.',
    reply: revokeJoinTokenContract.reply,
    example: { revision: 45 },
    errors: ['join_token_unknown'],
  })
  revokeJoinToken({ params }: Params<typeof tokenParams>, { ask }: RouteContext) {
    return ask(revokeJoinTokenContract, { id: params.token });
  }
}
