// The format of probes in the overlay: a short header, then a pattern up to the size that is tested.

export interface ProbeFrame {
  readonly kind: 'ask' | 'answer';
  readonly sequence: number;
  /** Total length in bytes. */
  readonly size: number;
  /** False if the pattern was changed on the way, although the checksum was valid. */
  readonly isIntact: boolean;
}

/** The IPv6 and UDP headers before the frame. */
export const headersBytes = 48;
export const smallestFrameBytes = 64;
/** The highest bits of a sequence number. `trial.h` of the fast path sets the last two. */
export const trialFlags = {
  isTrial: 0x8000_0000,
  sentByCard: 0x4000_0000,
  takenFromCard: 0x2000_0000,
} as const;
/** The bits that count. */
export const sequenceBits = 0x1fff_ffff;
const magic = 0x534b5031;
const headBytes = 12;
const kinds = ['ask', 'answer'] as const;

export function encodeProbe(kind: ProbeFrame['kind'], sequence: number, size: number): Uint8Array {
  const bytes = new Uint8Array(Math.max(size, smallestFrameBytes));
  const view = new DataView(bytes.buffer);
  view.setUint32(0, magic);
  view.setUint16(4, kinds.indexOf(kind));
  view.setUint16(6, bytes.length);
  view.setUint32(8, sequence >>> 0);
  for (let at = headBytes; at < bytes.length; at += 1) bytes[at] = patternAt(sequence, at);
  return bytes;
}

/** Null if it is not a complete probe. */
export function decodeProbe(bytes: Uint8Array): ProbeFrame | null {
  if (bytes.length < smallestFrameBytes) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const kind = kinds[view.getUint16(4)];
  const size = view.getUint16(6);
  if (view.getUint32(0) !== magic || kind === undefined || size !== bytes.length) return null;
  const sequence = view.getUint32(8);
  let isIntact = true;
  for (let at = headBytes; at < size; at += 1) {
    if (bytes[at] !== patternAt(sequence, at)) isIntact = false;
  }
  return { kind, sequence, size, isIntact };
}

function patternAt(sequence: number, at: number): number {
  return (sequence * 31 + at * 7) & 0xff;
}
