// A file beside the database with the last write that is known to be on disk. SQLite silently drops everything after
// a damaged frame of its write-ahead log. The mark distinguishes such a loss from writes that were never
// acknowledged.

import { closeSync, constants, openSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';

export const markName = 'raft-log.mark';

export interface Mark {
  /** Transaction number. */
  readonly sequence: number;
  /** The last index of the log after it. */
  readonly lastIndex: number;
  readonly lastCrc: number;
}

// The slots are in different sectors, so that an incomplete write leaves the other one intact.
const slotDistance = 4096;
const slotBytes = 24;

export class CommitMark {
  private readonly buffer = Buffer.alloc(slotBytes);

  private constructor(private readonly file: number) {}

  static open(directory: string): CommitMark {
    return new CommitMark(
      // eslint-disable-next-line skein/one-file-writer -- two slots, overwritten in turn
      openSync(join(directory, markName), constants.O_RDWR | constants.O_CREAT, 0o600),
    );
  }

  static readIn(directory: string): Mark | null {
    const mark = CommitMark.open(directory);
    try {
      return mark.read();
    } finally {
      mark.close();
    }
  }

  /** Null if there is no readable mark. Then nothing can be concluded from it. */
  read(): Mark | null {
    const [one, other] = [this.readSlot(0), this.readSlot(1)];
    if (one === null || other === null) return one ?? other;
    return one.sequence > other.sequence ? one : other;
  }

  /** Not flushed: the mark may lag behind the database but must never be ahead. */
  write({ sequence, lastIndex, lastCrc }: Mark): void {
    const { buffer } = this;
    buffer.writeDoubleLE(sequence, 0);
    buffer.writeDoubleLE(lastIndex, 8);
    buffer.writeUInt32LE(lastCrc, 16);
    buffer.writeUInt32LE(crc32(buffer.subarray(0, 20)), 20);
    writeSync(this.file, buffer, 0, slotBytes, (sequence % 2) * slotDistance);
  }

  close(): void {
    closeSync(this.file);
  }

  private readSlot(slot: number): Mark | null {
    const { buffer } = this;
    if (readSync(this.file, buffer, 0, slotBytes, slot * slotDistance) !== slotBytes) return null;
    if (crc32(buffer.subarray(0, 20)) !== buffer.readUInt32LE(20)) return null;
    return {
      sequence: buffer.readDoubleLE(0),
      lastIndex: buffer.readDoubleLE(8),
      lastCrc: buffer.readUInt32LE(16),
    };
  }
}
