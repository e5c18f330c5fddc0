// The format of messages: header names, JSON bodies and error replies. A body is only the contract's JSON, so that `nats req
// skein.v1.ipam.pools '{}'` works. An empty body means `{}`.

import { promisify } from 'node:util';
import { constants, gunzip, gzip } from 'node:zlib';
import { headers, type MsgHdrs } from '@nats-io/transport-node';
import { errorCodes, SkeinError, type Author, type Contract } from '@skein/contracts';
import { messageIdHeader } from './lost-requests';
import { traceparentHeader } from './tracing';

export const requestIdHeader = 'Skein-Request-Id';
/** Ids of further requests that a message serves, separated by spaces. */
export const alsoForHeader = 'Skein-Also-For';
export const timeoutHeader = 'Skein-Timeout-Ms';
/** In a request: the reply may be compressed if it is too large for one message. In a reply: it is compressed. */
export const encodingHeader = 'Skein-Encoding';
const compressed = 'gzip';
/** Present in a request that is sent again although an earlier attempt may have been received. */
export const repeatedHeader = 'Skein-Repeated';
/** Present if a service makes the request for a user, not for itself. */
export const forUserHeader = 'Skein-For-User';
/** The author of the request, as JSON in the encoding of URLs. */
export const authorHeader = 'Skein-Author';
/** Headers for errors in NATS' services protocol. */
export const errorCodeHeader = 'Nats-Service-Error-Code';
export const errorHeader = 'Nats-Service-Error';

/** Maximum size of a body in bytes, equal to NATS' default limit for messages. */
export const maxBodyBytes = 1_048_576;
/** Maximum size of a decompressed reply. */
const maxUnpackedBytes = 64 * 1_048_576;
/** Reserved for headers within the server's message limit, in bytes. */
export const headerRoomBytes = 1_024;

const decoder = new TextDecoder('utf-8', { fatal: true });

/** Small buffers come from Node's pool, which `TextEncoder` does not use. */
export function encodeJson(body: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(body) ?? '');
}

/** An empty body means `{}`, so that `nats req <subject> ''` works for requests without fields. */
export function decodeJson(data: Uint8Array): unknown {
  if (data.length === 0) return {};
  try {
    return JSON.parse(decoder.decode(data));
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new SkeinError('malformed_json', `Request body is not valid JSON: ${reason}`, { cause });
  }
}

/** Separates the JSON of a body from its bytes. JSON never contains a zero byte. */
const separator = Uint8Array.of(0);

/** Encodes a request or a reply of the contract. */
export function encodeBody({ hasBytes }: Contract, body: unknown): Uint8Array {
  if (hasBytes !== true) return encodeJson(body);
  const { bytes, ...fields } = body as { readonly bytes?: Uint8Array };
  const json = encodeJson(fields);
  return bytes === undefined ? json : Buffer.concat([json, separator, bytes]);
}

export function decodeBody({ hasBytes }: Contract, data: Uint8Array): unknown {
  const end = hasBytes === true ? data.indexOf(0) : -1;
  if (end < 0) return decodeJson(data);
  return { ...(decodeJson(data.subarray(0, end)) as object), bytes: data.subarray(end + 1) };
}

export function checkBodySize(bytes: number, limit: number): void {
  if (bytes <= limit) return;
  const message = `The body has ${bytes} bytes, but the limit is ${limit}`;
  throw new SkeinError('payload_too_large', message, { facts: { bytes, limit } });
}

export interface Encoded {
  readonly data: Uint8Array;
  readonly headers?: MsgHdrs;
}

/** Encodes a reply that fits into a message of `limit` bytes. Compresses it if necessary and if `asked` allows it. */
export async function compressTo(
  limit: number,
  data: Uint8Array,
  asked: MsgHdrs | undefined,
): Promise<Encoded> {
  if (asked?.get(encodingHeader) !== compressed) checkBodySize(data.length, limit);
  const packed = await promisify(gzip)(data, { level: constants.Z_BEST_SPEED });
  checkBodySize(packed.length, limit);
  const all = headers();
  all.set(encodingHeader, compressed);
  return { data: packed, headers: all };
}

/** Returns the JSON text of a reply. */
export async function unpacked(
  data: Uint8Array,
  all: MsgHdrs | undefined,
  maxBytes = maxUnpackedBytes,
): Promise<Uint8Array> {
  if (all?.get(encodingHeader) !== compressed) return data;
  return promisify(gunzip)(data, { maxOutputLength: maxBytes });
}

export interface RequestHeaders {
  readonly requestId: string;
  readonly remainingMs: number;
  readonly alsoFor?: readonly string[] | undefined;
  readonly traceparent?: string | undefined;
  readonly forUser?: boolean | undefined;
  readonly messageId?: string | undefined;
  readonly isRepeated?: boolean | undefined;
  readonly author?: Author | undefined;
}

export function requestHeaders(of: RequestHeaders): MsgHdrs {
  const { requestId, remainingMs, alsoFor = [], traceparent, forUser, messageId, isRepeated } = of;
  const all = headers();
  all.set(requestIdHeader, requestId);
  if (alsoFor.length > 0) all.set(alsoForHeader, alsoFor.join(' '));
  all.set(timeoutHeader, String(Math.ceil(remainingMs)));
  all.set(encodingHeader, compressed);
  if (traceparent !== undefined) all.set(traceparentHeader, traceparent);
  if (forUser === true) all.set(forUserHeader, 'true');
  if (messageId !== undefined) all.set(messageIdHeader, messageId);
  if (isRepeated === true) all.set(repeatedHeader, 'true');
  if (of.author) all.set(authorHeader, encodeURIComponent(JSON.stringify(of.author)));
  return all;
}

export function errorReply(error: SkeinError, requestId: string): Required<Encoded> {
  const all = headers();
  all.set(errorCodeHeader, String(errorCodes[error.code].status));
  all.set(errorHeader, error.code);
  all.set(requestIdHeader, requestId);
  return { data: encodeJson(error.toBody()), headers: all };
}

/** The error in a reply, or undefined if there is none. */
export function errorOf(data: Uint8Array, all: MsgHdrs | undefined): SkeinError | undefined {
  if (all === undefined || !all.has(errorCodeHeader)) return undefined;
  try {
    return SkeinError.fromBody(decodeJson(data));
  } catch {
    return SkeinError.fromBody(all.get(errorHeader));
  }
}
