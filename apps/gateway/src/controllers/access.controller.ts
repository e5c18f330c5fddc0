// Routes to see who can get in, and to remove a person. access/access-list.ts does the work.

import { Inject } from '@nestjs/common';
import {
  accessEntrySchema,
  accessRemovalRequestSchema,
  accessRemovalSchema,
  natsCredentialRecordSchema,
  natsCredentialRequestSchema,
  pageOf,
  personSchema,
} from '@skein/contracts';
import * as z from 'zod';
import { AccessList } from '../access/access-list';
import type { Body, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { pageQuery, type Paged } from '../routes/shapes';

const at = 1_795_000_000_000;
const author = { kind: 'token', name: 'alice', creators: ['root'] };
const entry = {
  kind: 'token',
  id: 'k7q2mzra',
  name: 'ci',
  role: 'operator',
  author,
  createdAt: at,
};
const removalBody = accessRemovalRequestSchema.extend({
  name: personSchema.meta({ description: "The name of the person's tokens." }),
});

@ApiController('tokens')
export class AccessController {
  constructor(@Inject(AccessList) private readonly access: AccessList) {}

  @Route('GET', '/v1/access', {
    summary:
      'Lists the tokens, join tokens, devices, rootless users and NATS credentials, with their authors and last uses.',
    role: 'viewer',
    query: pageQuery,
    returns: 'A page of entries. `cursor` is set if there are more.',
    reply: z.object({ entries: z.array(accessEntrySchema), cursor: z.string().optional() }),
    example: { entries: [entry] },
    errors: ['no_leader'],
  })
  async listAccess({ query: { limit = 100, cursor } }: Paged, { ask }: RouteContext) {
    const all = await this.access.list(ask);
    const { items, ...rest } = pageOf(all, ({ kind, id }) => `${kind} ${id}`, { limit, cursor });
    return { entries: items, ...rest };
  }

  @Route('POST', '/v1/access:remove', {
    summary: 'Removes a person: ends what they hold or have created.',
    description:
      'Removes a person: revokes the tokens of this name, and removes the devices that have it as their name or as the label `owner`. ' +
      'Also ends the tokens, join tokens and devices that were created with these tokens, and so on. It is safe to repeat.',
    role: 'admin',
    body: removalBody,
    bodyExample: { name: 'alice', keep: ['bob'], dryRun: true },
    returns: 'What was removed and kept, and what Skein cannot take back.',
    reply: accessRemovalSchema,
    example: { removed: [entry], kept: [], remaining: [] },
    errors: ['no_leader'],
    isUnkeyed: true,
  })
  removeAccess({ body: { name, ...request } }: Body<typeof removalBody>, context: RouteContext) {
    return this.access.remove(name, request, context);
  }

  @Route('POST', '/v1/access/nats-credentials', {
    summary: 'Notes credentials that `skein nats credentials` has signed, so that they are listed.',
    role: 'admin',
    body: natsCredentialRequestSchema,
    bodyExample: { name: 'alice', expiresAt: at },
    returns: 'The note.',
    reply: natsCredentialRecordSchema,
    example: { id: 'p4x0c2mk', name: 'alice', expiresAt: at, created: { request: 'cli-8c2', at } },
    errors: ['no_leader', 'no_space'],
    isUnkeyed: true,
  })
  noteNatsCredentials({ body }: Body<typeof natsCredentialRequestSchema>, context: RouteContext) {
    return this.access.noteNatsCredentials(body, context);
  }
}
