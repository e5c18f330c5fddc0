// Forwarded connections of `skein forward`. The agent of the container's host holds the TCP connection, and the client reads and writes it
// in numbered chunks. Each request can be repeated, so a connection outlives the gateway and the NATS server that it goes through.

import * as z from 'zod';
import { agentContract, registryContract, type ReplyOf } from './contract';
import { addressSchema, endpointNameSchema, idSchema, referenceSchema } from './names';

export const forwardLimits = {
  /** In base64 it stays below 128 KiB. V8 and glibc take larger blocks from the kernel, which costs more than the copying. */
  chunkBytes: 90 * 1_024,
  /** The most that one request carries as bytes. HTTP proxies usually accept 1 MiB. */
  requestBytes: 360 * 1_024,
  /** How far the number of a write may be ahead of the chunks that the container has taken. */
  writesAhead: 24,
  /** A read of chunk N confirms all chunks up to N minus this. */
  readsAtOnce: 6,
  /** How long a read waits for data, and a write for the container. It is below the limit of usual HTTP proxies. */
  waitMs: 10_000,
  /** A connection is closed after this long without a request. That leaves a client time to find another gateway. */
  idleMs: 90_000,
  /** While a host holds this much, its connections get small chunks and one write at a time. */
  heldBytesOfHost: 8 * 1_024 * 1_024,
  /** With `heldBytesOfHost`, it bounds the data in the agent's memory at about 70 MiB. */
  connectionsOfHost: 64,
} as const;

const portSchema = z.int().min(1).max(65_535);
/** Not `z.base64()`, which would decode each chunk once more. */
const dataSchema = z.string().max(Math.ceil(forwardLimits.chunkBytes / 3) * 4);
export const forwardBytesSchema = z.custom<Uint8Array>(
  (value) => value instanceof Uint8Array && value.length <= forwardLimits.requestBytes,
  `expected at most ${forwardLimits.requestBytes} bytes`,
);
/** `takesBytes`: the agent serves the contracts with bytes. */
const connected = { address: addressSchema, takesBytes: z.literal(true).optional() };
/** `token` is the id of the token that has opened it. No other one can use it. */
const ofConnection = { forward: idSchema, token: z.string().max(128) };
const chunkNumber = z.int().min(0);
const timeoutMs = forwardLimits.waitMs + 5_000;

export const openForwardContract = registryContract('open-forward', {
  description:
    'Opens a TCP connection to a container or a backend of a service, and records who has done that.',
  request: z.strictObject({
    ...ofConnection,
    network: referenceSchema,
    /** The name of a service, or of an endpoint. */
    target: z.string().min(1).max(320),
    port: portSchema,
    /** Only checks that the target exists, and that the policy allows the connection. */
    dryRun: z.boolean().optional(),
    /** The name of the token, and the address of its client. */
    by: z.string().max(128),
    from: z.string().max(64),
  }),
  reply: z.object({ id: idSchema, host: idSchema, endpoint: z.string(), ...connected }),
  idempotent: true,
  timeoutMs,
});
export type OpenedForward = ReplyOf<typeof openForwardContract>;

export const connectForwardContract = agentContract('connect-forward', {
  description: 'Opens a TCP connection to an endpoint of this host.',
  request: z.strictObject({ ...ofConnection, endpointId: idSchema, port: portSchema }),
  reply: z.object(connected),
  idempotent: true,
});

export const readForwardContract = agentContract('read-forward', {
  description: 'Waits for a chunk of what the container has sent on a forwarded connection.',
  request: z.strictObject({ ...ofConnection, chunk: chunkNumber }),
  /** Without `data` and `isEnd`, nothing has arrived in time. */
  reply: z.object({ data: z.string().optional(), isEnd: z.literal(true).optional() }),
  idempotent: true,
  timeoutMs,
});
export type ForwardChunk = ReplyOf<typeof readForwardContract>;

export const writeForwardContract = agentContract('write-forward', {
  description: 'Sends the next chunk to the container of a forwarded connection.',
  request: z.strictObject({
    ...ofConnection,
    chunk: chunkNumber,
    data: dataSchema.optional(),
    isEnd: z.literal(true).optional(),
  }),
  /** False: the container has not taken the chunk in time. The same request waits again. */
  reply: z.object({ isWritten: z.boolean() }),
  idempotent: true,
  timeoutMs,
});

export const readForwardBytesContract = agentContract('read-forward-bytes', {
  description:
    'Like read-forward, but the chunk may be larger, and follows the JSON and a zero byte.',
  request: readForwardContract.request,
  reply: z.object({ bytes: forwardBytesSchema.optional(), isEnd: z.literal(true).optional() }),
  idempotent: true,
  hasBytes: true,
  timeoutMs,
});

export const writeForwardBytesContract = agentContract('write-forward-bytes', {
  description: 'Like write-forward, but for several chunks, which follow the JSON and a zero byte.',
  request: z.strictObject({ ...ofConnection, chunk: chunkNumber, bytes: forwardBytesSchema }),
  reply: writeForwardContract.reply,
  idempotent: true,
  hasBytes: true,
  timeoutMs,
});

/**
 * Splits the bytes of a write into its chunks, which are at least one. Each has its own number, so
 * a client can repeat the write in base64.
 */
export function forwardChunksOf(bytes: Uint8Array): Uint8Array[] {
  const { chunkBytes } = forwardLimits;
  const length = Math.max(1, Math.ceil(bytes.length / chunkBytes));
  return Array.from({ length }, (_, at) => bytes.subarray(at * chunkBytes, (at + 1) * chunkBytes));
}

export const closeForwardContract = agentContract('close-forward', {
  description: 'Closes a forwarded connection.',
  request: z.strictObject(ofConnection),
  reply: z.object({}),
  idempotent: true,
});

/** The last connection that was opened. It is stored so that the history has an event for each. */
export const forwardRecordSchema = z.object({
  networkId: idSchema,
  target: z.string(),
  endpointId: idSchema,
  name: endpointNameSchema,
  host: idSchema,
  port: portSchema,
  by: z.string(),
  from: z.string(),
});
export type ForwardRecord = z.output<typeof forwardRecordSchema>;
