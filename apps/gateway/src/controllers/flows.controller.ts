// Routes for the flows of a network, the rules that they suggest, and the ways past the rules.

import {
  flowsContract,
  serviceTrafficContract,
  suggestPolicyContract,
  waysOutContract,
} from '@skein/contracts';
import * as z from 'zod';
import { networkParam, type InNetwork } from '../routes/path-parameters';
import type { Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { queryFlag } from '../routes/shapes';

const flowsQuery = z.strictObject({
  denied: queryFlag('Only flows that were denied, or would be.').optional(),
  endpoints: queryFlag('Each replica and each outside client by itself.').optional(),
});
const suggestionQuery = z.strictObject({
  denied: queryFlag('Also allow the flows that were denied.').optional(),
});
const trafficQuery = z.strictObject({ network: networkParam.optional() });
const at = 1_790_000_000_000;
const coverage = { collected: 'all' as const, since: at, silent: [], restarted: [], missed: 0 };

@ApiController('policies')
export class FlowsController {
  @Route('GET', '/v1/networks/{network}/flows', {
    summary: 'Lists who has talked to whom in a network. Read from the hosts on request.',
    role: 'viewer',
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
  })
  listFlows({ params, query }: InNetwork & Query<typeof flowsQuery>, { ask }: RouteContext) {
    return ask(flowsContract, { ...params, ...query });
  }

  @Route('GET', '/v1/traffic/services', {
    summary:
      'Counts the bytes that each service has sent and received. Read from the hosts on request.',
    role: 'viewer',
    query: trafficQuery,
    returns:
      'The 2,000 largest counts, one for each service, network and host. To get a rate, compare two answers.',
    reply: serviceTrafficContract.reply,
    example: {
      services: [
        {
          network: 'web',
          project: 'shop',
          service: 'db',
          host: 'h1',
          sentBytes: 96_400,
          receivedBytes: 8_120,
          at: 51_200,
        },
      ],
      silent: [],
    },
    errors: ['network_not_found'],
  })
  getServiceTraffic({ query }: Query<typeof trafficQuery>, { ask }: RouteContext) {
    return ask(serviceTrafficContract, query);
  }

  @Route('GET', '/v1/networks/{network}/policy/ways-out', {
    summary:
      'Lists the ways by which containers of a network can get past its policy. Read from the hosts on request.',
    role: 'viewer',
    returns: 'Each way with its containers, and the hosts whose containers are missing.',
    reply: waysOutContract.reply,
    example: {
      network: 'shop',
      ways: [
        {
          kind: 'link',
          through: 'docker0',
          containers: [{ name: 'web-1', host: 'h1' }],
          containerCount: 1,
          detail:
            "web-1 on h1 can get past the rules of shop through the bridge docker0, which is not Skein's. Disconnect them from that network",
        },
      ],
      silent: [],
      olderHosts: [],
    },
  })
  listWaysOut({ params }: InNetwork, { ask }: RouteContext) {
    return ask(waysOutContract, params);
  }

  @Route('GET', '/v1/networks/{network}/policy/suggestion', {
    summary: 'Suggests rules that allow the flows of a network. Changes nothing.',
    role: 'viewer',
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
    errors: ['limit_reached'],
  })
  suggestPolicy(
    { params, query }: InNetwork & Query<typeof suggestionQuery>,
    { ask }: RouteContext,
  ) {
    return ask(suggestPolicyContract, { ...params, ...query });
  }
}
