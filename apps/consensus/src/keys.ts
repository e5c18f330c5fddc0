// The key file of an encrypted log, readable only by the replica's user. A key is 32 random bytes in base64.

import { randomBytes } from 'node:crypto';
import { chmodSync, existsSync, rmSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { ensureFolder, moveFile, readKey, replaceFile } from '@skein/machine';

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
    ensureFolder(dirname(this.path), 0o700);
    replaceFile(this.nextPath, `${Buffer.from(key).toString('base64')}\n`);
  }

  /** Replaces the old key by the new one. */
  commit(): void {
    moveFile(this.nextPath, this.path);
  }

  /** To be called with the index of the candidate that has opened the log. Keeps that key and deletes the other. */
  settle(at: number): void {
    // After a crash during the first start, the next key is the only candidate.
    if (at > 0 || !existsSync(this.path)) this.commit();
    else rmSync(this.nextPath, { force: true });
  }

  private get nextPath(): string {
    return `${this.path}.next`;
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
