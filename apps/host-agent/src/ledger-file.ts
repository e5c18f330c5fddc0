// The file that keeps the ledger of this host's endpoints. The first line names the boot, and each further line is an entry or the id
// of a deleted one. Changes are appended, so that an attach costs the same among many endpoints.

import { appendFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ledgerEntrySchema, type LedgerEntry, type LedgerStorage } from '@skein/agent';
import { readOwnFile } from '@skein/machine';
import * as z from 'zod';
import type { UnsavedFiles } from './unsaved-files';

const lineSchema = z.union([z.string(), ledgerEntrySchema]);
/** The file is written again when it has this many lines more than twice the entries. */
const spareLines = 1_000;

export class LedgerFile implements LedgerStorage {
  readonly #path: string;
  /** Undefined: the next write must write all entries. */
  #lines: number | undefined;

  constructor(
    folder: string,
    private readonly bootId: string,
    private readonly unsaved: UnsavedFiles,
  ) {
    this.#path = join(folder, 'endpoints.jsonl');
  }

  read(): Map<string, LedgerEntry> | undefined {
    try {
      // After the last line break, there is nothing or an incomplete line.
      const [bootId, ...lines] = readOwnFile(this.#path).split('\n').slice(0, -1);
      if (bootId !== JSON.stringify(this.bootId)) return undefined;
      const entries = new Map<string, LedgerEntry>();
      for (const line of lines) {
        const change = lineSchema.parse(JSON.parse(line));
        if (typeof change === 'string') entries.delete(change);
        else entries.set(change.endpoint.id, change);
      }
      return entries;
    } catch {
      return undefined;
    }
  }

  write(entries: ReadonlyMap<string, LedgerEntry>, changed: readonly string[]): void {
    const lines = (this.#lines ?? Infinity) + changed.length;
    const writeAll = (): void => {
      this.#lines = undefined;
      try {
        writeFileSync(`${this.#path}.new`, textOf([this.bootId, ...entries.values()]), {
          mode: 0o600,
        });
        renameSync(`${this.#path}.new`, this.#path);
      } catch (thrown) {
        // An outdated file would be reported as current.
        for (const path of [this.#path, `${this.#path}.new`]) rmSync(path, { force: true });
        throw thrown;
      }
      this.#lines = entries.size;
    };
    if (lines <= 2 * entries.size + spareLines) {
      try {
        appendFileSync(this.#path, textOf(changed.map((id) => entries.get(id) ?? id)));
        this.#lines = lines;
        return;
      } catch {
        // The last line may be incomplete, so nothing more is appended.
      }
    }
    this.unsaved.save('the list of its endpoints', writeAll);
  }
}

const textOf = (lines: readonly unknown[]): string =>
  lines.map((line) => `${JSON.stringify(line)}\n`).join('');
