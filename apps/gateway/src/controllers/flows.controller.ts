// Routes for the flows of a network, and for the rules that they suggest.

import { Controller } from '@nestjs/common';
import { flowsContract, suggestPolicyContract } from '@skein/contracts';
import * as z from 'zod';
import type { Query, RouteContext } from '../routes/route';
import { Route, Tag } from '../routes/route.decorator';
import { networkParams, queryFlag, type InNetwork } from '../routes/shapes';

const flowsQuery = z.strictObject({
  denied: queryFlag('Only flows that were denied, or would be.').optional(),
  endpoints: queryFlag('Each replica and each outside client by itself.').optional(),
});
const suggestionQuery = z.strictObject({
  denied: queryFlag('Also allow the flows that were denied.').optional(),
});
const at = 1_790_000_000_000;
const coverage = { collected: 'all' as const, since: at, silent: [], restarted: [], missed: 0 };

@Controller()
@Tag('policies')
export class FlowsController {
  @Route('GET', '/v1/networks/{network}/flows', {
    summary: 'Lists who has talked to whom in a network. Read from the hosts on request.',
    role: 'viewer',
    params: networkParams,
    query: flowsQuery,
    returns: 'The flows, refused ones first, and the hosts that did not answer.',
    reply: flowsContract.reply,
    example: {
      flows: [
        {
          from: { kind: 'service', name: 'web' },
          to: { kind: 'service', name: 'db' },
          protocol: 'tcp',
          port: 5432,
          verdict: 'audited' as const,
          count: 12,
          firstAt: at,
          lastAt: at + 60_000,
        },
      ],
      ...coverage,
    },
    errors: ['network_not_found'],
  })
  listFlows({ params, query }: InNetwork & Query<typeof flowsQuery>, { ask }: RouteContext) {
    return ask(flowsContract, { ...params, ...query });
  }

  @Route('GET', '/v1/networks/{network}/policy/suggestion', {
    summary: 'Suggests rules that allow the flows of a network. Changes nothing.',
    role: 'viewer',
    params: networkParams,
    query: suggestionQuery,
    returns:
      'The existing rules and the suggested ones, whose names are in `added`. `leftOut` has the flows that `deny` would still refuse.',
    reply: suggestPolicyContract.reply,
    example: {
      rules: [{ name: 'web-to-db-5432', from: 'service=web', to: 'service=db', ports: ['5432'] }],
      added: ['web-to-db-5432'],
      leftOut: [],
      ...coverage,
    },
    errors: ['network_not_found', 'limit_reached'],
  })
  suggestPolicy(
    { params, query }: InNetwork & Query<typeof suggestionQuery>,
    { ask }: RouteContext,
  ) {
    return ask(suggestPolicyContract, { ...params, ...query });
  }
}
