// Routes for the DNS records of a network.

import { changeRecordsContract, listRecordsContract, recordChangesSchema } from '@skein/contracts';
import type { InNetwork } from '../routes/path-parameters';
import type { Body, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { pageQuery, waitOf, waitQuery, type Waiting } from '../routes/shapes';
import type { Paged } from '../routes/shapes';

const record = { name: '*.apps.example.com', targets: ['traefik'] };

@ApiController('records')
export class RecordsController {
  @Route('GET', '/v1/networks/{network}/records', {
    summary: 'Lists the DNS records of a network.',
    role: 'viewer',
    query: pageQuery,
    returns: 'A page of records. `cursor` is set if there are more.',
    reply: listRecordsContract.reply,
    example: { records: [record], revision: 26 },
  })
  listRecords({ params, query }: InNetwork & Paged, { ask }: RouteContext) {
    return ask(listRecordsContract, { ...params, ...query });
  }

  @Route('POST', '/v1/networks/{network}/records', {
    summary: 'Adds, replaces and removes DNS records.',
    description:
      'All changes are checked before the first is made. Up to 100 are made at one revision.',
    role: 'operator',
    query: waitQuery,
    body: recordChangesSchema,
    needsBody: true,
    bodyExample: { add: [record] },
    returns: 'The records that were added and removed, and the hosts that do not have that yet.',
    reply: changeRecordsContract.reply,
    example: {
      network: 'web',
      added: [record],
      removed: [],
      recordCount: 1,
      warnings: [],
      revision: 26,
      behind: [],
    },
    errors: ['record_not_found', 'limit_reached', 'version_unsupported'],
    resume: (earlier) => earlier.run(),
  })
  async changeRecords(
    { params, query, body }: InNetwork & Waiting & Body<typeof recordChangesSchema>,
    { ask }: RouteContext,
  ) {
    const { waitMs, timeoutMs } = waitOf(query);
    return ask(changeRecordsContract, { ...params, ...body, waitMs }, { timeoutMs });
  }
}
