// A small JSON file in the agent's folder. A plugin goes on if the file is lost or the disk is
// full.

import { join } from 'node:path';
import { tryOr } from '@skein/basics';
import { readOwnFile, replaceFile } from '@skein/machine';
import type { Logger } from '@skein/messaging';

export interface NoteFile {
  /** Returns undefined if the file is missing or damaged. */
  read(): unknown;
  write(value: object): void;
}

export function noteFile(stateDir: string, name: string, logger: Logger): NoteFile {
  const path = join(stateDir, `${name}.json`);
  return {
    read: () => tryOr(() => JSON.parse(readOwnFile(path)), undefined),
    write: (value) => {
      try {
        replaceFile(path, JSON.stringify(value));
      } catch (thrown) {
        logger.failed('save a file', { path, fault: String(thrown) });
      }
    },
  };
}
