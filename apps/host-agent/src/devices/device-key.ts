// This host's key for devices. Their configuration files have its public half, so it never rotates.
// The private half is in no other file and no message. Without a folder, it ends with the agent.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '@skein/basics';
import type { KeyPair } from '@skein/agent';
import { SkeinError } from '@skein/errors';
import { newWireguardKey, readOwnFile, replaceFile } from '@skein/machine';
import { publicKeySchema } from '@skein/share';
import * as z from 'zod';

const pairSchema = z.object({ publicKey: publicKeySchema, privateKey: publicKeySchema });

export class DeviceKey {
  readonly #path: string | undefined;
  #pair: KeyPair | undefined;

  constructor(folder: string | undefined) {
    this.#path = folder && join(folder, 'device-key.json');
  }

  /** Makes the key if the host has none. Invariant (P12): it is on the disk before it is told. */
  publicKey(): string {
    const pair = this.#read() ?? newWireguardKey();
    if (pair !== this.#pair && this.#path !== undefined)
      replaceFile(this.#path, JSON.stringify(pair));
    this.#pair = pair;
    return pair.publicKey;
  }

  /** Returns undefined for another key, and if the file is missing or damaged. */
  privateKeyOf(publicKey: string): string | undefined {
    const pair = tryOr(() => this.#read(), undefined);
    return pair?.publicKey === publicKey ? pair.privateKey : undefined;
  }

  /** A damaged file is not replaced, since a copy of it would bring all devices back. */
  #read(): KeyPair | undefined {
    if (this.#pair || this.#path === undefined || !existsSync(this.#path)) return this.#pair;
    const text = readOwnFile(this.#path);
    try {
      return (this.#pair = pairSchema.parse(JSON.parse(text)));
    } catch {
      const message = `${this.#path} is damaged: restore it, or delete it and add this host's devices again`;
      throw new SkeinError('program_failed', message);
    }
  }
}
