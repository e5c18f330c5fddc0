// The folder of a host's identity: its private key, which is created here and never sent, its latest credential, and the join token
// that an operator may put there. Only the agent's user can read the files.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createHostKey, isSeed, publicKeyOf } from '@skein/authority';
import { ensureFolder, fileError, readValue, replaceFile } from '@skein/machine';
import type { UnsavedFiles } from '../files/unsaved-files';

export class IdentityFolder {
  readonly seed: Uint8Array;
  readonly publicKey: string;

  private constructor(
    private readonly folder: string,
    private readonly unsaved: UnsavedFiles,
    seed: Uint8Array,
  ) {
    this.seed = seed;
    this.publicKey = publicKeyOf(seed);
  }

  /** Creates the folder and the key if they do not exist. */
  static open(folder: string, unsaved: UnsavedFiles): IdentityFolder {
    ensureFolder(folder, 0o700);
    const keyPath = join(folder, 'host.nk');
    if (!existsSync(keyPath))
      replaceFile(keyPath, `${new TextDecoder().decode(createHostKey().seed)}\n`);
    const seed = readValue(keyPath);
    if (!isSeed('user', seed)) {
      const reason = 'is damaged; restore it, or delete it and join the host again';
      throw fileError(keyPath, undefined, reason);
    }
    return new IdentityFolder(folder, unsaved, new TextEncoder().encode(seed));
  }

  get credential(): string | undefined {
    return readIfThere(join(this.folder, 'host.jwt'));
  }

  /** Never throws: the saved credential is needed only by an agent that starts while the registry is away. */
  saveCredential(jwt: string): void {
    this.unsaved.save('its credential', () =>
      replaceFile(join(this.folder, 'host.jwt'), `${jwt}\n`),
    );
  }

  /** The join token from an operator. The file is read each time. */
  get joinToken(): string | undefined {
    return readIfThere(join(this.folder, 'join-token'));
  }
}

function readIfThere(path: string): string | undefined {
  if (!existsSync(path)) return undefined;
  const text = readValue(path);
  return text === '' ? undefined : text;
}
