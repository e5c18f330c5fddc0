// The name servers in the host's resolv.conf. The file is checked every few seconds and read again if it has changed.

import { statSync } from 'node:fs';
import { readText } from '@skein/files';
import { nameserversOf } from '@skein/names';

const checkEveryMs = 5_000;

export class NameserversFile {
  #servers: readonly string[] = [];
  #changedAt = -1;
  #checkedAt = -Infinity;

  constructor(
    private readonly path: string,
    private readonly own: ReadonlySet<string>,
  ) {}

  /** Empty if the file does not exist. */
  servers(): readonly string[] {
    const now = performance.now();
    if (now - this.#checkedAt < checkEveryMs) return this.#servers;
    this.#checkedAt = now;
    try {
      const { mtimeMs } = statSync(this.path);
      if (mtimeMs !== this.#changedAt) {
        this.#servers = nameserversOf(readText(this.path, 'SKEIN_RESOLV_CONF'), this.own);
        this.#changedAt = mtimeMs;
      }
    } catch {
      this.#servers = [];
      this.#changedAt = -1;
    }
    return this.#servers;
  }
}
