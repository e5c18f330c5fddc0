// A frame with several messages: kind, version, checksum and items. An encrypted frame has another
// first byte and contains a plain frame. Malformed frames return an error and never throw.

import type { SwimMessage } from '../message';
import { WireReader, WireWriter, varintBytes, type ReadFault } from './bytes';
import { crc32 } from '@skein/basics';
import { decodeSwimMessage, encodeSwimMessage, swimMessageBytes } from './message-codec';

/** First byte of a frame. */
export const frameKinds = { plain: 0x51, encrypted: 0x52 } as const;
export const frameVersion = 1;

/** Kind, version, checksum and number of items. */
export const frameHeaderBytes = 7;
/** Length before each part of a datagram. */
export const itemHeaderBytes = 2;
/** Reserved in datagrams for the kind, nonce and tag of an encrypted frame. */
export const encryptionReserveBytes = 29;
const maxItems = 255;

export type FrameFault =
  | ReadFault
  | 'unknownFrameKind'
  | 'encryptedFrame'
  | 'unsupportedVersion'
  | 'checksumMismatch';

export type SwimFrameDecoded =
  | { readonly ok: true; readonly messages: readonly SwimMessage[] }
  | { readonly ok: false; readonly code: FrameFault };

/**
 * Format: kind u8, version u8, CRC-32 of the rest u32, items u8, then each item as varint length
 * and bytes.
 */
export function encodeSwimFrame(messages: readonly SwimMessage[]): Uint8Array {
  if (messages.length > maxItems) throw new RangeError(`${messages.length} messages in a frame`);
  const body = new WireWriter();
  body.u8(messages.length);
  for (const message of messages) {
    const item = encodeSwimMessage(message);
    body.varint(item.length);
    body.raw(item);
  }
  const bytes = body.finish();
  const frame = new WireWriter();
  frame.u8(frameKinds.plain);
  frame.u8(frameVersion);
  frame.u32(crc32(bytes));
  frame.raw(bytes);
  return frame.finish();
}

/** Size of the frame with these messages. */
export function swimFrameBytes(messages: readonly SwimMessage[]): number {
  let bytes = frameHeaderBytes;
  for (const message of messages) {
    const item = swimMessageBytes(message);
    bytes += varintBytes(item) + item;
  }
  return bytes;
}

export function decodeSwimFrame(bytes: Uint8Array): SwimFrameDecoded {
  const reader = new WireReader(bytes);
  const kind = reader.u8();
  if (reader.fault !== null) return { ok: false, code: reader.fault };
  if (kind === frameKinds.encrypted) return { ok: false, code: 'encryptedFrame' };
  if (kind !== frameKinds.plain) return { ok: false, code: 'unknownFrameKind' };
  const version = reader.u8();
  const checksum = reader.u32();
  if (reader.fault !== null) return { ok: false, code: reader.fault };
  if (version !== frameVersion) return { ok: false, code: 'unsupportedVersion' };
  if (crc32(bytes.subarray(reader.offset)) !== checksum) {
    return { ok: false, code: 'checksumMismatch' };
  }
  return readItems(reader);
}

function readItems(reader: WireReader): SwimFrameDecoded {
  const count = reader.u8();
  const messages: SwimMessage[] = [];
  while (messages.length < count && reader.fault === null) {
    const item = reader.raw(reader.varint());
    if (reader.fault !== null) break;
    const decoded = decodeSwimMessage(item);
    if (!decoded.ok) return { ok: false, code: decoded.code };
    messages.push(decoded.message);
  }
  reader.end();
  return reader.fault === null ? { ok: true, messages } : { ok: false, code: reader.fault };
}
