// Routes for the address audit and for excluded prefixes, which no network may use.

import {
  auditContract,
  cidrSchema,
  excludeContract,
  includeContract,
  keys,
  listExclusionsContract,
  pageOf,
  referenceSchema,
  type SubnetTable,
} from '@skein/contracts';
import * as z from 'zod';
import type { Body, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { isSameCidr, pageQuery, type Paged } from '../routes/shapes';

const exclusionExample = {
  cidr: '10.9.0.0/16',
  reason: 'the office',
  created: { request: 'cli-8c2', at: 1_795_000_000_000 },
};

const auditBody = z.strictObject({
  network: referenceSchema.optional().meta({ description: 'Audit this network only.' }),
  repair: z.boolean().optional(),
  graceMs: z.int().min(0).max(3_600_000).optional().meta({
    description:
      'How long an address may be allocated without an endpoint, in milliseconds. Default 60000.',
  }),
  limit: z.int().min(1).max(1_000).optional(),
});
const prefixQuery = z.strictObject({ cidr: cidrSchema.meta({ description: 'The prefix.' }) });

@ApiController('networks')
export class AddressesController {
  @Route('POST', '/v1/addresses:audit', {
    summary:
      'Compares the addresses in the store, the services and the kernels of all hosts. Optionally repairs the differences that are safe to repair.',
    role: 'operator',
    body: auditBody,
    bodyExample: { repair: true },
    returns: 'Differences that were confirmed by a second check, and the outcome of their repair.',
    reply: auditContract.reply,
    example: {
      ok: true,
      revision: 42,
      looks: 2,
      examined: { networks: 1, hosts: 3, endpoints: 2, addresses: 4, actors: 1, kernels: 2 },
      silent: [],
      counts: { address_without_endpoint: 1 },
      repaired: 1,
      findings: [
        {
          kind: 'address_without_endpoint',
          subject: '10.1.0.7',
          networkId: 'n-3f9a',
          message: '10.1.0.7 is held by endpoint e9, which does not exist',
          outcome: 'repaired',
          repair: 'releases 10.1.0.7',
        },
      ],
    },
    errors: ['network_not_found', 'overloaded'],
    resume: (earlier) => earlier.run(),
  })
  auditAddresses({ body }: Body<typeof auditBody>, { ask }: RouteContext) {
    return ask(auditContract, body, { timeoutMs: 30_000 });
  }

  @Route('GET', '/v1/exclusions', {
    summary:
      'Lists excluded prefixes, which networks cannot use: from the configuration, added by users, or routed by a host.',
    role: 'viewer',
    query: pageQuery,
    returns: 'A page of exclusions, sorted by prefix. `cursor` is set if there are more.',
    reply: listExclusionsContract.reply.extend({ cursor: z.string().optional() }),
    example: { exclusions: [{ ...exclusionExample, excludedBy: 'store' }], revision: 20 },
  })
  async listExclusions({ query: { limit = 100, cursor } }: Paged, { ask }: RouteContext) {
    const { exclusions, revision } = await ask(listExclusionsContract, {});
    const keyOf = (each: (typeof exclusions)[number]): string =>
      [each.cidr, each.excludedBy, each.host ?? ''].join(' ');
    const { items, ...rest } = pageOf(exclusions, keyOf, { limit, cursor });
    return { exclusions: items, ...rest, revision };
  }

  @Route('POST', '/v1/exclusions', {
    summary: 'Excludes a prefix: new networks cannot use it.',
    role: 'operator',
    body: excludeContract.request,
    bodyExample: { cidr: '10.9.0.0/16', reason: 'the office' },
    status: 201,
    returns: 'The exclusion.',
    reply: excludeContract.reply,
    example: { exclusion: exclusionExample, revision: 20 },
    errors: ['subnet_malformed', 'subnet_overlap'],
    resume: (earlier, { body }, { requestId }) =>
      earlier.unlessWritten<SubnetTable>({ key: keys.subnetTable }, ({ excluded }, revision) => {
        const exclusion = excluded?.find(({ cidr }) => isSameCidr(cidr, body.cidr));
        return exclusion?.created.request === requestId ? { exclusion, revision } : undefined;
      }),
  })
  exclude({ body }: Body<typeof excludeContract.request>, { ask }: RouteContext) {
    return ask(excludeContract, body);
  }

  @Route('DELETE', '/v1/exclusions', {
    summary: 'Removes the exclusion of a prefix.',
    role: 'operator',
    query: prefixQuery,
    returns: 'The removed exclusion.',
    reply: includeContract.reply,
    example: { exclusion: exclusionExample, revision: 21 },
    errors: ['exclusion_not_found'],
  })
  include({ query }: Query<typeof prefixQuery>, { ask }: RouteContext) {
    return ask(includeContract, query);
  }
}
