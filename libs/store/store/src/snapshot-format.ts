// The binary format of a snapshot: records of length, checksum and content. Each checksum includes the previous one,
// so changed, missing, repeated or reordered records are detected. The last record marks the end.

import { crc32 } from '@skein/basics';

/** The kinds of records, stored in the first byte. */
export const recordKinds = {
  header: 1,
  leases: 2,
  keys: 3,
  history: 4,
  sessions: 5,
  end: 6,
} as const;
export type RecordKind = keyof typeof recordKinds;

const kindNames = new Map(
  Object.entries(recordKinds).map(([name, byte]) => [byte as number, name as RecordKind]),
);

/** Length and checksum of a record, four bytes each, little-endian. */
const headBytes = 8;
/** Far above any real record: a greater length means damage. */
const maxRecordBytes = 64 * 1024 * 1024;

/** The snapshot is damaged, incomplete or of an unsupported format. */
export class StoreSnapshotError extends Error {
  override readonly name = 'StoreSnapshotError';

  constructor(
    readonly code: 'snapshot_damaged' | 'snapshot_version',
    message: string,
  ) {
    super(`store snapshot: ${message}`);
  }
}

export function damaged(message: string): StoreSnapshotError {
  return new StoreSnapshotError('snapshot_damaged', message);
}

export class RecordWriter {
  private crc = 0;
  private readonly encoder = new TextEncoder();

  write(kind: RecordKind, content: unknown): Uint8Array {
    const json = JSON.stringify(content);
    const bytes = new Uint8Array(headBytes + 1 + json.length * 3);
    const { written } = this.encoder.encodeInto(json, bytes.subarray(headBytes + 1));
    const end = headBytes + 1 + written;
    bytes[headBytes] = recordKinds[kind];
    this.crc = crc32(bytes.subarray(headBytes, end), this.crc);
    const head = new DataView(bytes.buffer);
    head.setUint32(0, written + 1, true);
    head.setUint32(4, this.crc, true);
    return bytes.subarray(0, end);
  }
}

export interface SnapshotRecord {
  readonly kind: RecordKind;
  readonly content: unknown;
}

/** Takes bytes in pieces of any size and returns complete records. */
export class RecordReader {
  private crc = 0;
  private chunks: Uint8Array[] = [];
  private held = 0;
  /** Number of bytes needed for the next complete record. */
  private needed = headBytes;
  private readonly decoder = new TextDecoder('utf-8', { fatal: true });

  get isBetweenRecords(): boolean {
    return this.held === 0;
  }

  /** Throws a StoreSnapshotError at the first invalid byte. Keeps no reference to `piece`. */
  *read(piece: Uint8Array): Generator<SnapshotRecord> {
    if (this.held + piece.length < this.needed) {
      this.keep(piece.slice());
      return;
    }
    const bytes = this.chunks.length === 0 ? piece : joined([...this.chunks, piece]);
    let at = 0;
    for (;;) {
      const length = lengthAt(bytes, at);
      this.needed = headBytes + (length ?? 0);
      if (length === undefined || at + this.needed > bytes.length) break;
      yield this.record(bytes.subarray(at, at + this.needed));
      at += this.needed;
    }
    this.chunks = [];
    this.held = 0;
    if (at < bytes.length) this.keep(bytes.slice(at));
  }

  private keep(chunk: Uint8Array): void {
    this.chunks.push(chunk);
    this.held += chunk.length;
  }

  private record(bytes: Uint8Array): SnapshotRecord {
    this.crc = crc32(bytes.subarray(headBytes), this.crc);
    if (new DataView(bytes.buffer, bytes.byteOffset).getUint32(4, true) !== this.crc) {
      throw damaged('a record has a wrong checksum');
    }
    const kind = kindNames.get(bytes[headBytes] ?? 0);
    if (kind === undefined) throw damaged('a record has an unknown kind');
    return { kind, content: this.content(bytes.subarray(headBytes + 1)) };
  }

  private content(json: Uint8Array): unknown {
    try {
      return JSON.parse(this.decoder.decode(json));
    } catch {
      throw damaged('a record cannot be parsed');
    }
  }
}

function lengthAt(bytes: Uint8Array, at: number): number | undefined {
  if (at + headBytes > bytes.length) return undefined;
  const length = new DataView(bytes.buffer, bytes.byteOffset + at).getUint32(0, true);
  if (length === 0 || length > maxRecordBytes) throw damaged('a record has an invalid length');
  return length;
}

export function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}
