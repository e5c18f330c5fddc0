// Whether a container's network namespace exists.

import { statfsSync } from 'node:fs';

/** statfs type of a namespace. */
const namespaceFileSystem = 0x6e736673;

/** False also for the empty file that stays when a namespace is unmounted. */
export function isNamespace(path: string): boolean {
  try {
    return statfsSync(path).type === namespaceFileSystem;
  } catch {
    return false;
  }
}
