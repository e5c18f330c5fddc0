// Requests to `registry` about the rules of a network. Selectors and ports travel as the text that people type.

import { flowSchema, hostOptionsSchema, policyLimits } from '@skein/share';
import * as z from 'zod';
import { registryContract } from './contract';
import { networkFaultSchema } from './faults';
import { flowCoverageSchema, flowListSchema } from './flows';
import { idSchema, nameSchema, referenceSchema, revisionSchema } from './names';
import { ifRevisionsSchema } from './precondition';
import { causeSchema } from './state';

const selectorText = z.string().max(16_384).meta({
  description:
    '`service=NAME`, `name=NAME`, `device=NAME` and `label:KEY=VALUE`, joined by commas; or `any`, `host`, `outside`, `outside=PREFIX`, `domain=NAME`.',
});

export const givenRuleSchema = z.strictObject({
  name: z.string().max(256).optional().meta({ description: 'Default: made from the rule.' }),
  from: selectorText,
  to: selectorText,
  ports: z
    .array(z.union([z.string().max(4_096), z.int()]))
    .max(1_024)
    .optional()
    .meta({ description: 'Such as `5432`, `53/udp`, `8000-8009` or `icmp`. Default: all.' }),
});

const { rulesOfNetwork } = policyLimits;
export const givenRulesSchema = z
  .array(givenRuleSchema)
  .max(rulesOfNetwork, `a network has at most ${rulesOfNetwork.toLocaleString('en')} rules`);

export const ruleTextSchema = z.object({
  name: z.string(),
  from: z.string(),
  to: z.string(),
  ports: z.array(z.string()).optional(),
});

const head = {
  network: nameSchema,
  policy: hostOptionsSchema.shape.policy.unwrap(),
  /** When the rules last changed, or 0. */
  revision: revisionSchema,
  /** The first ten selectors that match no endpoint now. */
  unmatched: z.array(z.string()),
};

export const policyContract = registryContract('policy', {
  description: 'Returns the rules of a network.',
  request: z.strictObject({ network: referenceSchema }),
  reply: z.object({
    ...head,
    rules: z.array(ruleTextSchema),
    /** The last change of the rules. */
    changed: causeSchema.optional(),
  }),
  idempotent: true,
});

export const changePolicyContract = registryContract('change-policy', {
  description:
    'Changes the rules of a network at one revision. Answers when its hosts enforce them, or after `waitMs` with those that do not yet.',
  request: z.strictObject({
    network: referenceSchema,
    /** One of these. */
    allow: givenRuleSchema.optional(),
    delete: z.array(z.string().max(256)).min(1).max(rulesOfNetwork).optional(),
    rules: givenRulesSchema.optional(),
    dryRun: z.boolean().optional(),
    ifRevisions: ifRevisionsSchema,
    waitMs: z.int().min(0).max(30_000).default(3_000),
  }),
  reply: z.object({
    ...head,
    /** For `allow`, also if the network had it already. */
    rule: ruleTextSchema.optional(),
    /** A rule that has changed is in both lists. */
    added: z.array(ruleTextSchema),
    removed: z.array(ruleTextSchema),
    ruleCount: z.int(),
    /** In a dry run: the flows that have passed lately, and that `deny` would refuse with these rules. */
    refused: flowListSchema.optional(),
    /** In a dry run: the flows that only the new rules allow, and those that only the present ones do. */
    opened: z.array(flowSchema).optional(),
    cut: z.array(flowSchema).optional(),
    /** Hosts that have not confirmed the rules. Those that are down count too, since their containers may still run. */
    behind: z.array(idSchema),
    hostFaults: z.array(networkFaultSchema).optional(),
  }),
  idempotent: false,
  timeoutMs: 15_000,
});

const leftOutFlowSchema = flowSchema.extend({
  reason: z.string().meta({
    description:
      '`link_local`, `unknown_address`, `no_endpoint`, `floating_address` or `no_route`.',
  }),
  /** The reason and its remedy, in words. */
  detail: z.string(),
});
export type LeftOutFlow = z.output<typeof leftOutFlowSchema>;

export const suggestPolicyContract = registryContract('suggest-policy', {
  description: 'Suggests the fewest rules that allow the flows of a network. Changes nothing.',
  request: z.strictObject({
    network: referenceSchema,
    /** Also allow the flows that were denied. */
    denied: z.boolean().optional(),
  }),
  reply: flowCoverageSchema.extend({
    /** The existing rules and the new ones, as in a policy file. */
    rules: z.array(ruleTextSchema),
    /** The names of the new ones. */
    added: z.array(z.string()),
    /** The flows that `deny` would refuse in spite of these rules. */
    leftOut: z.array(leftOutFlowSchema).optional(),
    /**
     * Groups of names that differ only in a number, and to which the rules allow different things.
     */
    unevenMembers: z.array(z.array(z.string())).optional(),
    /** The names in new rules whose containers have ended. The next job may have another name. */
    endedNames: z.array(z.string()).optional(),
  }),
  idempotent: true,
  timeoutMs: 9_000,
});
