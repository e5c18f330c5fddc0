// Parses DNS queries and writes replies (RFC 1035, RFC 6891). Parsing never throws: malformed queries get FORMERR,
// and messages that are no queries get no reply.

import packet, { type Answer, type DecodedPacket, type Packet, type RecordType } from 'dns-packet';
import { tryOr } from '@skein/basics';
import type { ZoneRecord } from './zone';

export interface Question {
  readonly id: number;
  /** The query's flags: opcode and "recursion desired" are repeated in the reply. */
  readonly flags: number;
  readonly name: string;
  readonly type: string;
  /** Maximum bytes of the reply. */
  readonly room: number;
  readonly hasExtension: boolean;
  readonly asked: NonNullable<Packet['questions']>;
}

export type ReadMessage =
  | { readonly kind: 'question'; readonly question: Question }
  | { readonly kind: 'refusal'; readonly reply: Buffer }
  | { readonly kind: 'nothing' };

export interface Reply {
  readonly code: keyof typeof codes;
  readonly records?: readonly ZoneRecord[];
  /** Whether other names may be forwarded to an upstream server. */
  readonly forwards: boolean;
}

/** How long clients may cache an answer, in seconds. */
export const answerTtlS = 5;

const headerBytes = 12;
const plainDatagramBytes = 512;
/** Fits into one Ethernet frame on any path. */
const largestDatagramBytes = 1_232;
const largestStreamBytes = 65_535;
export const largestQuestionBytes = 4_096;
/** For options, a signature and future additions. */
const maxAdditionals = 4;

const codes = {
  noError: 0,
  formatError: 1,
  serverFailed: 2,
  nameUnknown: 3,
  notImplemented: 4,
  refused: 5,
} as const;

const opcodeMask = 0x7800;
const codeMask = 0x000f;
const classes = { internet: 1, any: 255 };
/** Zone transfers and other types that are not about names (RFC 6895 §3.1). */
const firstMetaType = 249;
const lastMetaType = 254;

/** Datagrams hold 512 bytes unless the client allows more. Streams have no limit. */
export function readMessage(message: Buffer, via: 'datagram' | 'stream'): ReadMessage {
  if (message.length < headerBytes || message.length > largestQuestionBytes) return nothing;
  const flags = message.readUInt16BE(2);
  const isResponse = (flags & 0x8000) !== 0;
  if (isResponse) return nothing;
  const head = { id: message.readUInt16BE(0), flags };
  if ((flags & opcodeMask) !== 0) return refusal(head, 'notImplemented');
  // Check the counts before decoding anything, since they cost an attacker nothing.
  const [questions = 0, answers = 0, authorities = 0, additionals = 0] = [4, 6, 8, 10].map((at) =>
    message.readUInt16BE(at),
  );
  if (questions !== 1 || answers + authorities > 0 || additionals > maxAdditionals) {
    return refusal(head, 'formatError');
  }
  const decoded = decode(message);
  const asked = decoded?.questions ?? [];
  const [first] = asked;
  if (decoded === null || first === undefined) return refusal(head, 'formatError');
  const section = sectionOf(asked);
  // A name that changes when it is parsed and written again would be answered as a different name.
  if (section?.equals(message.subarray(headerBytes, headerBytes + section.length)) !== true) {
    return refusal(head, 'formatError');
  }
  const extensions = (decoded.additionals ?? []).filter(({ type }) => type === 'OPT');
  const [extension] = extensions as { udpPayloadSize?: number; ednsVersion?: number }[];
  if (extensions.length > 1) return refusal(head, 'formatError');
  const type = section.readUInt16BE(section.length - 4);
  const asksClass = section.readUInt16BE(section.length - 2);
  const question: Question = {
    ...head,
    name: first.name,
    type: first.type,
    room: roomFor(via, extension?.udpPayloadSize ?? 0),
    hasExtension: extension !== undefined,
    asked,
  };
  if ((extension?.ednsVersion ?? 0) > 0) {
    return { kind: 'refusal', reply: encoded(question, { code: 'noError', isBadVersion: true }) };
  }
  const isMeta = type >= firstMetaType && type <= lastMetaType;
  if (isMeta || (asksClass !== classes.internet && asksClass !== classes.any)) {
    return { kind: 'refusal', reply: replyTo(question, { code: 'refused', forwards: false }) };
  }
  return { kind: 'question', question };
}

/** Includes as many records as fit and sets the truncation flag if some don't. Some clients never retry over TCP. */
export function replyTo(question: Question, { code, records = [], forwards }: Reply): Buffer {
  const answers = records.map(({ type, data }): Answer => ({
    type,
    data,
    name: question.name,
    ttl: answerTtlS,
    class: 'IN' as const,
  }));
  const whole = encoded(question, { code, answers, forwards });
  if (whole.length <= question.room) return whole;
  const bare = encoded(question, { code, forwards, isTruncated: true });
  const each = (whole.length - bare.length) / answers.length;
  const count = Math.floor((question.room - bare.length) / each);
  const some = answers.slice(0, Math.max(0, count));
  const cut = encoded(question, { code, answers: some, forwards, isTruncated: true });
  // IPv4 and IPv6 records differ in size, so the estimate may be too large.
  return cut.length <= question.room ? cut : bare;
}

/** Answers with a CNAME for `target`, followed by another server's answer for that name. */
export function aliasReplyTo(question: Question, target: string, ofTarget: Buffer | null): Buffer {
  const other = ofTarget && decode(ofTarget);
  const found = (other?.flags ?? 0) & codeMask;
  const code = (['noError', 'nameUnknown'] as const).find((name) => codes[name] === found);
  if (!other || code === undefined)
    return replyTo(question, { code: 'serverFailed', forwards: true });
  const alias: Answer = { type: 'CNAME', name: question.name, data: target, ttl: answerTtlS };
  const answers = [alias, ...(question.type === 'CNAME' ? [] : (other.answers ?? []))];
  const whole = encoded(question, { code, answers, forwards: true, isTruncated: other.flag_tc });
  if (whole.length <= question.room) return whole;
  // The library does not compress names, so an answer that has fitted may no longer fit.
  const records = addressRecordsIn(answers);
  const isFlat = records.length > 0 && !other.flag_tc;
  if (isFlat) return replyTo(question, { code, records, forwards: true });
  return encoded(question, { code, forwards: true, isTruncated: true });
}

function addressRecordsIn(answers: readonly Answer[]): ZoneRecord[] {
  return answers.flatMap((record) =>
    record.type === 'A' || record.type === 'AAAA' ? { type: record.type, data: record.data } : [],
  );
}

const nothing: ReadMessage = { kind: 'nothing' };

function refusal(head: Pick<Question, 'id' | 'flags'>, code: Reply['code']): ReadMessage {
  return { kind: 'refusal', reply: encoded({ ...head, asked: [], hasExtension: false }, { code }) };
}

export function decode(message: Buffer): DecodedPacket | null {
  return tryOr(() => packet.decode(message), null);
}

function sectionOf(questions: Question['asked']): Buffer | null {
  return tryOr(() => packet.encode({ type: 'query', questions }).subarray(headerBytes), null);
}

function roomFor(via: 'datagram' | 'stream', offered: number): number {
  if (via === 'stream') return largestStreamBytes;
  return Math.min(largestDatagramBytes, Math.max(plainDatagramBytes, offered));
}

interface Encoding {
  readonly code: Reply['code'];
  readonly answers?: Answer[];
  readonly forwards?: boolean;
  readonly isTruncated?: boolean;
  readonly isBadVersion?: boolean;
}

function encoded(
  { id, flags, asked, hasExtension }: Pick<Question, 'id' | 'flags' | 'asked' | 'hasExtension'>,
  { code, answers = [], forwards, isTruncated, isBadVersion }: Encoding,
): Buffer {
  const given = flags & (opcodeMask | packet.RECURSION_DESIRED);
  const recursion = forwards === true ? packet.RECURSION_AVAILABLE : 0;
  const truncated = isTruncated === true ? packet.TRUNCATED_RESPONSE : 0;
  return packet.encode({
    type: 'response',
    id,
    flags: given | packet.AUTHORITATIVE_ANSWER | recursion | truncated | codes[code],
    questions: asked,
    answers,
    ...(hasExtension ? { additionals: [extensionRecord(isBadVersion === true ? 1 : 0)] } : {}),
  });
}

/** `extendedRcode` 1 with code 0 is BADVERS. */
function extensionRecord(extendedRcode: number) {
  return {
    type: 'OPT' as const,
    name: '.' as const,
    udpPayloadSize: largestDatagramBytes,
    extendedRcode,
    ednsVersion: 0,
    flags: 0,
    flag_do: false,
    options: [],
  };
}

/** The addresses in the answer of another server. None if it is malformed. */
export function addressesIn(answer: Buffer): string[] {
  return addressRecordsIn(decode(answer)?.answers ?? []).map(({ data }) => data);
}

export function queryFor(name: string, type: string, id = 0): Buffer {
  return packet.encode({
    type: 'query',
    id,
    flags: packet.RECURSION_DESIRED,
    questions: [{ name, type: type as RecordType }],
    additionals: [extensionRecord(0)],
  });
}
