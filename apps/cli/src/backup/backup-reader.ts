// Parses a backup while it is received, in pieces of any size, and verifies it: the header, the frames, and the size and SHA-256 in the
// last line. Does not interpret the state.

import { createHash } from 'node:crypto';
import { tryOr } from '@skein/basics';
import {
  backupFileHeaderSchema,
  backupTrailerSchema,
  maxBackupFrameBytes,
  maxBackupLineBytes,
  type BackupHeader,
  type BackupTrailer,
} from '@skein/contracts';
import type * as z from 'zod';
import { SkeinError } from '@skein/errors';

const lineFeed = 0x0a;

type Section = 'header' | 'length' | 'frame' | 'trailer' | 'end';

export interface Backup {
  readonly header: BackupHeader;
  readonly trailer: BackupTrailer;
}

export class BackupReader {
  readonly #sha256 = createHash('sha256');
  #section: Section = 'header';
  #rest = Buffer.alloc(0);
  #frameBytes = 0;
  #size = 0;
  #header: BackupHeader | undefined;
  #trailer: BackupTrailer | undefined;

  /** `onState` gets the bytes of each frame of the state. */
  constructor(private readonly onState: (bytes: Uint8Array) => void = () => undefined) {}

  get header(): BackupHeader | undefined {
    return this.#header;
  }

  /** Number of bytes of state so far. */
  get size(): number {
    return this.#size;
  }

  /** Throws `backup_damaged`. */
  push(bytes: Uint8Array): void {
    this.#rest = this.#rest.length === 0 ? Buffer.from(bytes) : Buffer.concat([this.#rest, bytes]);
    while (this.#take());
  }

  /** To be called after the last byte. Throws `backup_damaged` unless the file is complete. */
  finish(): Backup {
    const { header } = this;
    if (header === undefined || this.#trailer === undefined)
      throw damaged('Backup file is damaged: it is truncated');
    if (this.#rest.length > 0)
      throw damaged('Backup file is damaged: unexpected data after its end');
    const { size, sha256 } = this.#trailer;
    if (size !== this.#size)
      throw damaged(`Backup file is damaged: expected ${size} bytes, found ${this.#size}`);
    if (sha256 !== this.#sha256.digest('hex'))
      throw damaged('Backup file is damaged: wrong checksum');
    return { header, trailer: this.#trailer };
  }

  /** Parses the next section if it is complete. */
  #take(): boolean {
    switch (this.#section) {
      case 'header':
        return this.#line((line) => {
          const refusal = 'Not a Skein backup, or a backup of a later release';
          const { skeinBackup: _format, ...header } = parsed(backupFileHeaderSchema, line, refusal);
          this.#header = header;
          this.#section = 'length';
        });
      case 'length': {
        if (this.#rest.length < 4) return false;
        this.#frameBytes = this.#cut(4).readUInt32BE(0);
        if (this.#frameBytes > maxBackupFrameBytes)
          throw damaged('Backup file is damaged: a frame is too long');
        this.#section = this.#frameBytes === 0 ? 'trailer' : 'frame';
        return true;
      }
      case 'frame': {
        if (this.#rest.length < this.#frameBytes) return false;
        const frame = this.#cut(this.#frameBytes);
        this.#sha256.update(frame);
        this.#size += frame.length;
        this.onState(frame);
        this.#section = 'length';
        return true;
      }
      case 'trailer':
        return this.#line((line) => {
          const refusal = 'Backup file is damaged: its last line is invalid';
          this.#trailer = parsed(backupTrailerSchema, line, refusal);
          this.#section = 'end';
        });
      case 'end':
        return false;
    }
  }

  #line(take: (line: string) => void): boolean {
    const end = this.#rest.indexOf(lineFeed);
    if (end < 0) {
      if (this.#rest.length > maxBackupLineBytes) throw damaged('Not a Skein backup');
      return false;
    }
    take(this.#cut(end + 1).toString('utf8'));
    return true;
  }

  #cut(length: number): Buffer {
    const cut = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(length);
    return cut;
  }
}

function parsed<Value>(schema: z.ZodType<Value>, line: string, refusal: string): Value {
  const { data } = schema.safeParse(tryOr(() => JSON.parse(line), undefined));
  if (data === undefined) throw damaged(refusal);
  return data;
}

function damaged(message: string): SkeinError {
  return new SkeinError('backup_damaged', message);
}
