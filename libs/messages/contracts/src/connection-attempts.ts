// The requests of `skein explain --connect`. The registry has the source's host resolve the name,
// has all hosts on the path trace one TCP connection, has it opened, and collects the traces.

import * as z from 'zod';
import { agentContract, registryContract, type ReplyOf } from './contract';
import { addressSchema, endpointNameSchema, idSchema, referenceSchema } from './names';
import { explainContract } from './registry';

export const attemptLimits = {
  /** Longer than the three seconds after which the kernel gives up on a neighbor. */
  connectMs: 3_500,
  /** For all queries of one name. The C library waits as long for one server. */
  resolveMs: 5_000,
  /** A host ends a trace after this time if the registry has not done so. */
  traceMs: 30_000,
  /** The number of different traces. */
  traces: 256,
  /** The most endpoints, and the most hosts, that one attempt traces. */
  places: 32,
} as const;

/** A host begins and ends its traces one after the other. */
const traceChangeMs = 10_000;

const portSchema = z.int().min(1).max(65_535);
const traceSchema = z
  .int()
  .min(0)
  .max(attemptLimits.traces - 1);
/** `name` is that of the container's endpoint, of the network, or of the host. */
const place = { namespace: z.enum(['container', 'network', 'host']), name: z.string() };

const droppingRuleSchema = z.object({
  family: z.string(),
  table: z.string(),
  chain: z.string(),
  /** Absent: it is the policy of the chain. */
  handle: z.int().optional(),
  /** As `iptables -S` or `nft list` prints it. */
  text: z.string(),
  isOfSkein: z.boolean(),
  /** The request has passed, and the rule has dropped the reply. */
  isReply: z.boolean(),
});

const sightingSchema = z.object({
  /** `delivered`: it has passed all rules on its way to a socket of this namespace. */
  state: z.enum(['entered', 'left', 'delivered']),
  /** Its destination at that point. */
  address: addressSchema,
  port: z.int(),
  /** The interface through which it has left. */
  device: z.string().optional(),
  /** It was inside a VXLAN packet, to which address and port belong. */
  isInVxlan: z.boolean(),
});

const tracedPlaceSchema = z.object({
  ...place,
  /** Of the endpoint or the network. */
  id: idSchema.optional(),
  /** The last that this namespace has seen of the request. */
  request: sightingSchema.optional(),
  rule: droppingRuleSchema.optional(),
  /** The addresses with a server on the request's port, if the host could look at its target. */
  listeners: z.array(addressSchema).optional(),
  /** Why a rule of this namespace may be missing. */
  gap: z.string().optional(),
});
export type TracedPlace = z.output<typeof tracedPlaceSchema>;

export const attemptOutcomes = [
  'connected',
  'name-not-found',
  'name-leads-elsewhere',
  'no-route',
  'nothing-listens',
  'listens-elsewhere',
  'dropped',
  'refused-by-rule',
  'refused',
  'unreachable',
  'no-answer',
] as const;

const attemptSchema = z.object({
  outcome: z.enum(attemptOutcomes),
  detail: z.string(),
  source: z.object({ endpoint: z.string(), host: idSchema }),
  /** The address that was dialed, or to which the name leads. */
  address: addressSchema.optional(),
  port: portSchema,
  /** Until the connection was established or had failed. */
  elapsedMs: z.number().optional(),
  /** The endpoint that has got the request. */
  backend: z.object({ endpoint: z.string(), host: idSchema }).optional(),
  listeners: z.array(addressSchema).optional(),
  rule: droppingRuleSchema.extend({ host: idSchema, ...place }).optional(),
  /** How far the request has come. */
  lastSeen: sightingSchema.extend({ host: idSchema, ...place }).optional(),
  /** What could not be traced. */
  gaps: z.array(z.string()),
});
export type Attempt = z.output<typeof attemptSchema>;

/** The name of the token, and the address of its client. */
const caller = { by: z.string().max(128), client: z.string().max(64) };

export const tryConnectionContract = registryContract('try-connection', {
  description:
    'Opens one TCP connection from a container, tells what has happened to it, and records who has asked.',
  request: z.strictObject({
    network: referenceSchema,
    from: referenceSchema,
    to: referenceSchema,
    port: z.union([portSchema, z.string().max(32)]),
    ...caller,
  }),
  /** `ok` tells whether it has connected. The last step is about the connection. */
  reply: explainContract.reply.extend({ connection: attemptSchema }),
  idempotent: false,
  timeoutMs: 35_000,
});
export type TriedConnection = ReplyOf<typeof tryConnectionContract>;

export const resolveNameContract = agentContract('resolve-name', {
  description: 'Resolves a name as a program in a container of this host would.',
  request: z.strictObject({ endpointId: idSchema, name: z.string().min(1).max(254) }),
  reply: z.object({
    /** Those with a route come first, and among them IPv4. Absent: no name server has answered. */
    addresses: z.array(addressSchema).optional(),
    /** `/etc/hosts`, or the name servers. */
    origin: z.string(),
    /** The name that was found, if the C library musl would not have asked for it. */
    searchedAs: z.string().optional(),
  }),
  idempotent: true,
  timeoutMs: attemptLimits.resolveMs + 2_000,
});

export const beginTraceContract = agentContract('begin-trace', {
  description: 'Begins to trace one connection on this host, and in some networks and containers.',
  request: z.strictObject({
    trace: traceSchema,
    networkIds: z.array(idSchema).max(attemptLimits.places),
    endpointIds: z.array(idSchema).max(attemptLimits.places),
  }),
  reply: z.object({}),
  idempotent: true,
  timeoutMs: traceChangeMs,
});

export const connectTracedContract = agentContract('connect-traced', {
  description: 'Opens a traced TCP connection from a container of this host, and closes it.',
  request: z.strictObject({
    trace: traceSchema,
    endpointId: idSchema,
    address: addressSchema,
    port: portSchema,
  }),
  reply: z.object({
    elapsedMs: z.number(),
    /** A code such as `ECONNREFUSED`, or `ETIMEDOUT` if nothing has come back. */
    error: z.string().optional(),
    /** The connection was opened, but the packets that took the fast path got no answer. */
    isFlowLost: z.boolean().optional(),
  }),
  idempotent: false,
  timeoutMs: attemptLimits.connectMs + 4_000,
});
export type Dialed = ReplyOf<typeof connectTracedContract>;

export const endTraceContract = agentContract('end-trace', {
  description: 'Ends a trace, and returns what each namespace has seen.',
  request: z.strictObject({ trace: traceSchema }),
  reply: z.object({ places: z.array(tracedPlaceSchema) }),
  idempotent: false,
  timeoutMs: traceChangeMs,
});

/** The last attempt. It is stored so that the history has an event for each. */
export const attemptRecordSchema = z.object({
  networkId: idSchema,
  endpointId: idSchema,
  name: endpointNameSchema,
  host: idSchema,
  target: z.string(),
  port: portSchema,
  ...caller,
});
export type AttemptRecord = z.output<typeof attemptRecordSchema>;
