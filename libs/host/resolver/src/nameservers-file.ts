// The name servers and search domains in the host's resolv.conf. The file is checked every few seconds and read again if it has changed.

import { statSync } from 'node:fs';
import { readText } from '@skein/machine';
import { nameserversOf, resolverAddress, searchDomainsOf } from '@skein/names';

const checkEveryMs = 5_000;

export class NameserversFile {
  #text = '';
  #servers: readonly string[] = [];
  #changedAt = -1;
  #checkedAt = -Infinity;

  constructor(private readonly path: string) {}

  /** Without Skein's own resolver. */
  readonly servers = (): readonly string[] => {
    this.#read();
    return this.#servers;
  };

  searchDomains(): readonly string[] {
    return searchDomainsOf(this.#read());
  }

  /** Empty if the file does not exist. */
  #read(): string {
    const now = performance.now();
    if (now - this.#checkedAt < checkEveryMs) return this.#text;
    this.#checkedAt = now;
    try {
      const { mtimeMs } = statSync(this.path);
      if (mtimeMs !== this.#changedAt) {
        this.#text = readText(this.path, 'SKEIN_RESOLV_CONF');
        this.#changedAt = mtimeMs;
      }
    } catch {
      this.#text = '';
      this.#changedAt = -1;
    }
    this.#servers = nameserversOf(this.#text, new Set([resolverAddress]));
    return this.#text;
  }
}
