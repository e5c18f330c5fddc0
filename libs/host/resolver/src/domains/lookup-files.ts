// Keeps the lookups of one network's endpoints for the next resolver process. The folder is in
// `/run`, so it lives as long as the containers can, and no write waits for a disk.
//
// Each process has its own file for each endpoint, since two processes serve during an upgrade.
// A line is `NAME TYPE TARGET`. Later releases must be able to read it.

import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '@skein/basics';
import { ensureFolder, Journal } from '@skein/machine';
import type { SavedFact } from './lookup-memory';

const options = { compactAfterBytes: 256 * 1_024, isVolatile: true };
const fileName = /^(?<endpoint>[^.]+)\.(?<writer>(?<pid>\d+)-\d+)/;
let writerCount = 0;

export class LookupFiles {
  /** A later process may get the same id. */
  readonly #writer = `${process.pid}-${Date.now()}${(writerCount += 1)}`;
  /** By id of the endpoint. */
  readonly #journals = new Map<string, Journal>();
  /** The files of running processes that were read once. */
  readonly #seen = new Set<string>();

  constructor(private readonly folder: string) {}

  /** Throws if it fails. */
  append(endpointId: string, added: readonly SavedFact[], all: () => readonly SavedFact[]): void {
    if (!this.#journals.get(endpointId)?.append(linesOf(added))) this.replace(endpointId, all());
  }

  /** Throws if it fails. */
  replace(endpointId: string, all: readonly SavedFact[]): void {
    const path = join(this.folder, `${endpointId}.${this.#writer}`);
    const journal = this.#journals.getOrInsertComputed(
      endpointId,
      () => new Journal(path, options),
    );
    ensureFolder(this.folder, 0o700);
    journal.replace(linesOf(all));
  }

  remove(endpointId: string): void {
    this.#journals.get(endpointId)?.remove();
    this.#journals.delete(endpointId);
  }

  removeAll(): void {
    for (const journal of this.#journals.values()) journal.close();
    rmSync(this.folder, { recursive: true, force: true });
  }

  /**
   * Passes on the facts of other processes. It reads a file when it first sees it, and again when
   * its process has ended. It then deletes the file, unless `save` throws.
   */
  takeOver(save: (endpointId: string, facts: SavedFact[]) => void): void {
    ensureFolder(this.folder, 0o700);
    for (const name of readdirSync(this.folder)) {
      const { endpoint, writer, pid } = fileName.exec(name)?.groups ?? {};
      if (endpoint === undefined || writer === this.#writer) continue;
      const hasEnded = !isOtherProcess(Number(pid));
      if (!hasEnded && this.#seen.has(name)) continue;
      const journal = new Journal(join(this.folder, name), options);
      save(endpoint, factsIn(journal.read() ?? ''));
      this.#seen.add(name);
      if (!hasEnded) continue;
      journal.remove();
      this.#seen.delete(name);
    }
  }
}

function linesOf(facts: readonly SavedFact[]): string {
  return facts.map(({ name, type, target }) => `${name} ${type} ${target}\n`).join('');
}

/** A crash may have cut the last line, and a part of an address would be another address. */
function factsIn(text: string): SavedFact[] {
  const lines = text.split('\n').slice(0, -1);
  return lines.flatMap((line) => {
    const [name, type, target] = line.split(' ');
    return name && type && target ? { name, type, target } : [];
  });
}

function isOtherProcess(pid: number): boolean {
  return tryOr(() => pid !== process.pid && process.kill(pid, 0), false);
}
