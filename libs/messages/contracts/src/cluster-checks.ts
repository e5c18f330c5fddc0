// `skein cluster test`: the registry runs the test, and the agents send its traffic. A user chooses only the hosts and one outside server.

import * as z from 'zod';
import { agentContract, registryContract } from './contract';
import { addressSchema, idSchema, nameSchema, referenceSchema } from './names';

/** In the order of the report. */
export const testChecks = [
  'names',
  'clear',
  'encrypted',
  'service',
  'port',
  'policy',
  'outside',
] as const;
export type TestCheck = (typeof testChecks)[number];
const checkSchema = z.enum(testChecks);

const testIdSchema = z.string().regex(/^[a-z0-9]{8}$/, 'expected the id of a test');
const testLabel = 'skein.cluster-test';

/** Both mark a network as the test's own, so that neither a name nor a label of a user's network is enough to have it deleted. */
export function testNetworkMarks(test: string, check: TestCheck) {
  return { name: `skein-test-${test}-${check}`, labels: { [testLabel]: test } };
}

export const hasTestName = (network: string): boolean => /^skein-test-[a-z0-9]{8}-/.test(network);

/** The id of the test that has made this network. */
export function testOf(network: {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
}): string | undefined {
  const test = network.labels[testLabel];
  if (test === undefined || !hasTestName(network.name)) return undefined;
  const isOwn = testChecks.some((check) => testNetworkMarks(test, check).name === network.name);
  return isOwn ? test : undefined;
}

/** Each sandbox answers on both. Only `open` has a rule in the network with a policy. */
export const testPorts = { open: 7_001, forbidden: 7_002 } as const;

const portSchema = z.int().min(1).max(65_535);
const outsideSchema = z.strictObject({
  host: z
    .string()
    .max(253)
    .regex(/^[\w-]{1,63}(\.[\w-]{1,63})*\.?$/, 'expected a name or an IPv4 address')
    .refine(
      (host) => !/^(localhost\.?|(0|127|169\.254)(\.\d+)+)$/i.test(host),
      'expected a server outside the hosts, not a loopback or link-local address',
    ),
  port: portSchema,
});
export type OutsideServer = z.output<typeof outsideSchema>;

/** `warning`: it works in part. `skipped`: the host cannot take part, or another failure hides the result. */
const resultSchema = z.enum(['passed', 'warning', 'skipped', 'failed']);
export type TestResult = z.output<typeof resultSchema>;

export const testReportSchema = z.object({
  id: testIdSchema,
  /** `waiting`: for an earlier test. The results are there when it is `done`. */
  state: z.enum(['waiting', 'running', 'cleaning', 'done']),
  steps: z.object({ done: z.int(), total: z.int() }),
  /** It is done, something has passed, and nothing has failed. */
  ok: z.boolean(),
  elapsedMs: z.int(),
  /** Pairs of hosts that were tested in each direction, and how many there are. */
  pairs: z.object({ tested: z.int(), total: z.int() }),
  hosts: z.array(
    z.object({ name: nameSchema, checks: z.partialRecord(checkSchema, resultSchema) }),
  ),
  /** The reason and the remedy for each result other than `passed`. */
  findings: z.array(
    z.object({
      result: resultSchema,
      hosts: z.array(nameSchema),
      checks: z.array(checkSchema),
      detail: z.string(),
    }),
  ),
  /** Networks of the test that could not be deleted yet. The registry keeps trying. */
  leftovers: z.array(nameSchema),
});
export type TestReport = z.output<typeof testReportSchema>;

export const startTestContract = registryContract('start-test', {
  description: 'Starts a test of the cluster with temporary networks and real traffic.',
  request: z.strictObject({
    /** Default: all. */
    hosts: z.array(referenceSchema).min(1).max(1_000).optional(),
    /** Each host opens a TCP connection to this server, and sends no data. */
    outside: outsideSchema.optional(),
    /** An id chosen by the caller, the same for each repetition. It makes the request safe to repeat. */
    command: idSchema,
  }),
  reply: testReportSchema,
  idempotent: true,
});

export const getTestContract = registryContract('get-test', {
  description: 'Returns the progress or the results of a recent test of the cluster.',
  request: z.strictObject({ test: testIdSchema }),
  reply: testReportSchema,
  idempotent: true,
});

// Requests of the registry to an agent

const sandboxName = z.string().regex(/^[a-z]{1,16}-\d{1,5}$/);

export const openTestContract = agentContract('open-test', {
  description: 'Creates the sandboxes of a test, which answer on its ports.',
  request: z.strictObject({ test: testIdSchema, sandboxes: z.array(sandboxName).max(16) }),
  reply: z.object({ paths: z.record(sandboxName, z.string()), vxlanPort: portSchema }),
  idempotent: true,
  timeoutMs: 15_000,
});

const from = sandboxName;
const address = addressSchema;
const mtu = z.int().min(68).max(65_535);
const testProbeSchema = z.discriminatedUnion('kind', [
  /** A small packet and one of this size must come back. */
  z.strictObject({ kind: z.literal('echo'), from, address, mtu }),
  /** Most packets of one flow must come back. Only for hosts with the feature `fast-path`. */
  z.strictObject({ kind: z.literal('flow'), from, address, mtu }),
  /** Sends nothing. A packet of this address must have arrived. */
  z.strictObject({ kind: z.literal('heard'), from, address }),
  z.strictObject({ kind: z.literal('name'), from, address, name: z.string().max(253) }),
  /** A sandbox must answer. Without `from`, the host itself connects. */
  z.strictObject({ kind: z.literal('request'), from: from.optional(), address, port: portSchema }),
  /** The port `forbidden` must accept no connection. */
  z.strictObject({ kind: z.literal('refusal'), from, address }),
  outsideSchema.extend({ kind: z.literal('outside'), from }),
]);
export type TestProbe = z.output<typeof testProbeSchema>;

const probeResultSchema = z.object({
  /** Absent: it has passed. */
  fault: z.string().optional(),
  /** If only the large packet was lost: the largest that came back. */
  carriedMtu: z.int().optional(),
});
export type ProbeResult = z.output<typeof probeResultSchema>;

export const probeTestContract = agentContract('probe-test', {
  description: 'Sends the traffic of a test from its sandboxes.',
  request: z.strictObject({ test: testIdSchema, probes: z.array(testProbeSchema).max(64) }),
  reply: z.object({ results: z.array(probeResultSchema) }),
  idempotent: true,
  timeoutMs: 30_000,
});

export const closeTestContract = agentContract('close-test', {
  description: 'Deletes the sandboxes of a test.',
  request: z.strictObject({ test: testIdSchema }),
  reply: z.object({}),
  idempotent: true,
});
