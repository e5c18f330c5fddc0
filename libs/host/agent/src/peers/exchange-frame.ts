// The datagrams with which hosts exchange statements. They are text, so that `tcpdump -A` shows what is going on.

/**
 * "I have this version of my statement, and that one of yours." A host that lacks the current one
 * is sent its chunks.
 */
export interface Hello {
  readonly kind: 'hello' | 'reply';
  readonly mine: string;
  /** `none`: the sender has no statement of the receiver. */
  readonly yours: string;
  /** The sender has this many parts of version `begun`. */
  readonly begun: string;
  readonly chunksHeld: number;
}

export interface Chunk {
  readonly kind: 'part';
  readonly version: string;
  /** Starts at 0. */
  readonly index: number;
  readonly count: number;
  readonly text: string;
}

export const none = 'none';
/** The headers of IPv6 and UDP, and the fields before the text of a chunk. */
const chunkHeaderBytes = 48 + 37;
/** With its headers, a chunk fits into the smallest MTU of IPv6. */
const maxChunkLength = 1_100;

/** How much text a chunk holds in a network whose paths carry packets of this size. */
export const chunkLengthIn = (mtu = Infinity): number =>
  Math.min(maxChunkLength, mtu - chunkHeaderBytes);
/** About 4 MiB after compression, and less in a network with a very small MTU. */
export const maxChunks = 4_096;

const magic = 'SKS2';

export function encodeFrame(frame: Hello | Chunk): Uint8Array {
  const fields =
    frame.kind === 'part'
      ? [frame.version, frame.index, frame.count, frame.text]
      : [frame.mine, frame.yours, frame.begun, frame.chunksHeld];
  return new TextEncoder().encode([magic, frame.kind, ...fields].join(' '));
}

/** Null if it is no such frame. */
export function decodeFrame(bytes: Uint8Array): Hello | Chunk | null {
  const text = new TextDecoder().decode(bytes);
  const hello = /^SKS2 (hello|reply) (\w{1,16}) (\w{1,16}) (\w{1,16}) (\d{1,4})$/.exec(text);
  if (hello !== null) {
    const [, kind, mine = '', yours = '', begun = '', held] = hello;
    return { kind: kind as Hello['kind'], mine, yours, begun, chunksHeld: Number(held) };
  }
  const [, version, index, count, chunk = ''] =
    /^SKS2 part (\w{1,16}) (\d{1,4}) (\d{1,4}) (.+)$/s.exec(text) ?? [];
  if (version === undefined || Number(index) >= Number(count) || Number(count) > maxChunks)
    return null;
  return { kind: 'part', version, index: Number(index), count: Number(count), text: chunk };
}
