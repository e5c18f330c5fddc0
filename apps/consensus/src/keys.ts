// The key file of an encrypted log, readable only by the replica's user. A key is 32 random bytes in base64.

import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { readKey } from '@skein/machine';

export const keyFileName = 'raft-log.key';
const keyBytes = 32;

export class KeyFile {
  constructor(private readonly path: string) {}

  /**
   * The current key, and the next one if a crash interrupted a change of keys. Creates a key if there is no file. Throws if a file
   * contains no valid key.
   */
  candidates(): Uint8Array[] {
    if (!existsSync(this.path) && !existsSync(this.nextPath)) {
      this.prepare(randomBytes(keyBytes));
      this.commit();
    }
    return [this.path, this.nextPath].filter((path) => existsSync(path)).map(read);
  }

  /** Saves a new key durably beside the old one. */
  prepare(key: Uint8Array): void {
    mkdirSync(dirname(this.path), { recursive: true, mode: 0o700 });
    const file = openSync(this.nextPath, 'w', 0o600);
    writeSync(file, `${Buffer.from(key).toString('base64')}\n`);
    fsyncSync(file);
    closeSync(file);
    this.syncFolder();
  }

  /** Replaces the old key by the new one. */
  commit(): void {
    renameSync(this.nextPath, this.path);
    this.syncFolder();
  }

  /** To be called with the index of the candidate that has opened the log. Keeps that key and deletes the other. */
  settle(at: number): void {
    if (at > 0) this.commit();
    else rmSync(this.nextPath, { force: true });
  }

  private get nextPath(): string {
    return `${this.path}.next`;
  }

  private syncFolder(): void {
    const folder = openSync(dirname(this.path), 'r');
    fsyncSync(folder);
    closeSync(folder);
  }
}

function read(path: string): Uint8Array {
  if ((statSync(path).mode & 0o077) !== 0) chmodSync(path, 0o600);
  return readKey(path, 'SKEIN_KEY_FILE');
}

export function decodeKey(text: string): Uint8Array {
  const key = new Uint8Array(Buffer.from(text, 'base64'));
  if (key.length !== keyBytes)
    throw new Error('invalid key for the log: expected 32 bytes in base64');
  return key;
}
