// Routes for the list of problems, and for the mutes that the registry applies to it.

import { Inject } from '@nestjs/common';
import {
  keys,
  listProblemsContract,
  maxMutes,
  muteChangesSchema,
  mutesSchema,
  problemQuerySchema,
  SkeinError,
} from '@skein/contracts';
import { keyOf, parseMute } from '@skein/problems';
import { STORE } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import type { Body, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { queryFlag } from '../routes/shapes';
import { readRecord, updateRecord } from '../stored-records';

const problemQuery = problemQuerySchema.extend({
  fresh: queryFlag(problemQuerySchema.shape.fresh.description ?? '').optional(),
});
const mute = { code: 'port_refuses_ipv6', subject: 'shop/nginx' };
const allMutes = { returns: 'All mutes.', reply: mutesSchema, example: { mutes: [mute] } };

@ApiController('problems')
export class ProblemsController {
  constructor(@Inject(STORE) private readonly store: Store) {}

  @Route('GET', '/v1/problems', {
    summary: 'Lists the problems of the cluster, the most urgent first.',
    description:
      'Each cause comes before its consequences. Of many problems with one code, the last counts those that are left out.',
    role: 'viewer',
    query: problemQuery,
    returns: 'The problems.',
    reply: listProblemsContract.reply,
    example: {
      problems: [
        {
          code: 'host_drained',
          severity: 'warning',
          subjectKind: 'host',
          subject: 'h2',
          title: 'host h2',
          detail: 'is drained, so it accepts no new containers',
          hosts: ['h2'],
          remedy: [{ action: 'run', command: 'skein host undrain h2' }],
          since: 1_767_225_600_000,
        },
      ],
      revision: 31,
    },
    errors: ['host_not_found', 'network_not_found'],
  })
  listProblems({ query }: Query<typeof problemQuery>, { ask }: RouteContext) {
    return ask(listProblemsContract, query);
  }

  @Route('GET', '/v1/mutes', {
    summary: 'Lists the problems that operators have muted.',
    role: 'viewer',
    ...allMutes,
  })
  async listMutes() {
    return (await readRecord(this.store, keys.mutes, mutesSchema)) ?? { mutes: [] };
  }

  @Route('POST', '/v1/mutes', {
    summary: 'Mutes problems, or ends their mutes.',
    description: 'A mute stays when its problem ends, and holds when that returns.',
    role: 'operator',
    body: muteChangesSchema,
    needsBody: true,
    bodyExample: { add: [mute] },
    isUnkeyed: true,
    errors: ['limit_reached'],
    ...allMutes,
  })
  async changeMutes({ body }: Body<typeof muteChangesSchema>) {
    const added = body.add.map(parseMute);
    return updateRecord(this.store, keys.mutes, mutesSchema, (stored) => {
      const before = stored?.mutes ?? [];
      const byKey = new Map([...before, ...added].map((given) => [keyOf(given), given]));
      for (const removed of body.remove) byKey.delete(keyOf(removed));
      if (byKey.size > maxMutes)
        throw new SkeinError('limit_reached', `A cluster can have ${maxMutes} mutes`);
      return { mutes: [...byKey.values()].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1)) };
    });
  }
}
