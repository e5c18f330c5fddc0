// Routes for the rules of a network's policy.

import {
  changePolicyContract,
  givenRuleSchema,
  givenRulesSchema,
  policyContract,
} from '@skein/contracts';
import * as z from 'zod';
import type { InNetwork } from '../routes/path-parameters';
import type { Body, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { queryFlag, waitOf, waitQuery } from '../routes/shapes';

const changeQuery = waitQuery.extend({
  dryRun: queryFlag('Returns the change without making it.').optional(),
});
const deleteQuery = changeQuery.extend({
  names: z
    .string()
    .min(1)
    .max(8_192)
    .meta({ description: 'Names of rules, separated by commas.', example: 'web-to-db' }),
});
type Change = InNetwork & Query<typeof changeQuery>;
const rulesBody = z.strictObject({ rules: givenRulesSchema });

const rule = { name: 'web-to-db', from: 'service=web', to: 'service=db', ports: ['5432'] };
const head = { network: 'shop', policy: 'deny', revision: 23, unmatched: [] };
const changing = {
  role: 'operator',
  query: changeQuery,
  returns: 'The rules that were added and removed, and the hosts that do not enforce that yet.',
  reply: changePolicyContract.reply.meta({ id: 'PolicyChange' }),
  example: { ...head, added: [rule], removed: [], ruleCount: 1, behind: [] },
  hasEtag: true,
} as const;

@ApiController('policies')
export class PoliciesController {
  @Route('GET', '/v1/networks/{network}/policy', {
    summary: 'Returns the rules of a network.',
    role: 'viewer',
    returns: 'All rules, sorted by name, and the selectors that match no endpoint.',
    reply: policyContract.reply,
    example: { ...head, rules: [rule] },
    hasEtag: true,
  })
  getPolicy({ params }: InNetwork, { ask }: RouteContext) {
    return ask(policyContract, params);
  }

  @Route('POST', '/v1/networks/{network}/policy', {
    summary: 'Replaces all rules of a network at one revision.',
    ...changing,
    body: rulesBody,
    bodyExample: { rules: [rule] },
    errors: ['precondition_failed', 'limit_reached'],
    resume: (earlier) => earlier.run(),
  })
  applyPolicy(input: Change & Body<typeof rulesBody>, context: RouteContext) {
    return change(input, input.body, context);
  }

  @Route('POST', '/v1/networks/{network}/policy/rules', {
    summary: 'Adds a rule, or replaces the rule of that name.',
    ...changing,
    body: givenRuleSchema,
    bodyExample: rule,
    errors: ['precondition_failed', 'limit_reached'],
    resume: (earlier) => earlier.run(),
  })
  addRule(input: Change & Body<typeof givenRuleSchema>, context: RouteContext) {
    return change(input, { allow: input.body }, context);
  }

  @Route('DELETE', '/v1/networks/{network}/policy/rules', {
    summary: 'Deletes rules, and ends the connections that only they allowed.',
    ...changing,
    query: deleteQuery,
    errors: ['precondition_failed', 'rule_not_found'],
  })
  deleteRule(input: InNetwork & Query<typeof deleteQuery>, context: RouteContext) {
    return change(input, { delete: input.query.names.split(',') }, context);
  }
}

function change(
  { params: { network }, query, precondition }: Change,
  wanted: Pick<z.input<typeof changePolicyContract.request>, 'allow' | 'delete' | 'rules'>,
  { ask }: RouteContext,
) {
  const { waitMs, timeoutMs } = waitOf(query);
  const request = { network, ...wanted, dryRun: query.dryRun, ...precondition, waitMs };
  return ask(changePolicyContract, request, { timeoutMs });
}
