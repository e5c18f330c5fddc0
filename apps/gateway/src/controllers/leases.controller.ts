// Routes for leases of the store. A lease's keys are deleted with it.

import {
  grantLeaseContract,
  keepAliveContract,
  leasesContract,
  leaseTimeToLiveContract,
  pageOf,
  revokeLeaseContract,
} from '@skein/contracts';
import * as z from 'zod';
import { unknownIf } from '../idempotency/resume';
import type { Of } from '../routes/path-parameters';
import type { Body, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { emptyBody, pageQuery, queryFlag, type Paged } from '../routes/shapes';

const grantBody = grantLeaseContract.request.omit({ once: true });
const keysQuery = z.strictObject({ keys: queryFlag('Also list the attached keys.').optional() });

@ApiController('store')
export class LeasesController {
  @Route('GET', '/v1/leases', {
    summary: 'Lists leases and their remaining time.',
    description:
      'Lists leases and their remaining time. Leases with `owner` `skein` are internal: users cannot renew or revoke them.',
    role: 'viewer',
    query: pageQuery,
    returns: 'A page of leases, sorted by name. `cursor` is set if there are more.',
    reply: leasesContract.reply.extend({ cursor: z.string().optional() }),
    example: { leases: [{ lease: 'l1', ttlMs: 60_000, grant: 7, remainingMs: 41_250, keys: 2 }] },
    errors: ['no_leader'],
  })
  async listLeases({ query: { limit = 100, cursor } }: Paged, { ask }: RouteContext) {
    const { leases } = await ask(leasesContract, {});
    const { items, ...rest } = pageOf(leases, ({ lease }) => lease, { limit, cursor });
    return { leases: items, ...rest };
  }

  @Route('POST', '/v1/leases', {
    summary: 'Grants a lease, with a given name or one that the store chooses.',
    role: 'operator',
    body: grantBody,
    bodyExample: { ttlMs: 60_000 },
    status: 201,
    returns: 'The lease.',
    reply: grantLeaseContract.reply,
    example: { lease: 'l1', ttlMs: 60_000, revision: 1031 },
    location: ({ lease }) => `/v1/leases/${encodeURIComponent(lease)}`,
    errors: ['no_leader', 'lease_exists', 'no_space'],
    // A lease does not record who granted it. An earlier one without a given name is known to no client, and expires empty.
    resume: (earlier) => earlier.run().catch(unknownIf('lease_exists')),
  })
  grantLease({ body }: Body<typeof grantBody>, { ask }: RouteContext) {
    return ask(grantLeaseContract, body);
  }

  @Route('GET', '/v1/leases/{lease}', {
    summary: 'Returns the remaining time of a lease and the number of keys attached to it.',
    role: 'viewer',
    query: keysQuery,
    returns: 'The lease.',
    reply: leaseTimeToLiveContract.reply,
    example: {
      lease: 'l1',
      ttlMs: 60_000,
      grant: 7,
      remainingMs: 41_250,
      keys: 1,
      attached: ['greeting'],
    },
    errors: ['no_leader'],
  })
  showLease({ params, query }: Of<'lease'> & Query<typeof keysQuery>, { ask }: RouteContext) {
    return ask(leaseTimeToLiveContract, { ...params, ...query });
  }

  @Route('POST', '/v1/leases/{lease}:keepalive', {
    summary: 'Renews a lease for its full time-to-live.',
    role: 'operator',
    ...emptyBody,
    returns: 'The lease and its time-to-live.',
    reply: keepAliveContract.reply,
    example: { lease: 'l1', ttlMs: 60_000 },
    errors: ['no_leader'],
    isUnkeyed: true,
  })
  keepLeaseAlive({ params }: Of<'lease'>, { ask }: RouteContext) {
    return ask(keepAliveContract, params);
  }

  @Route('DELETE', '/v1/leases/{lease}', {
    summary: 'Revokes a lease and deletes the keys attached to it.',
    role: 'operator',
    returns: 'Number of deleted keys.',
    reply: revokeLeaseContract.reply,
    example: { revision: 1040, deleted: 2 },
    errors: ['no_leader'],
  })
  revokeLease({ params }: Of<'lease'>, { ask }: RouteContext) {
    return ask(revokeLeaseContract, params);
  }
}
