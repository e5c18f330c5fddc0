// The file that keeps a ledger of this host's endpoints or services. The first line names the boot, and each further line is an entry or
// the id of a deleted one. Changes are appended, so that an attach costs the same among many endpoints.

import { appendFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ledgerEntrySchema, type LedgerEntry, type LedgerStorage } from '@skein/agent';
import { reportedServiceSchema, type ReportedService } from '@skein/contracts';
import { readOwnFile } from '@skein/machine';
import type * as z from 'zod';
import type { UnsavedFiles } from './unsaved-files';

interface LedgerKind<Entry> {
  readonly name: string;
  readonly schema: z.ZodType<Entry>;
  readonly idOf: (entry: Entry) => string;
}

export const endpointEntries: LedgerKind<LedgerEntry> = {
  name: 'endpoints',
  schema: ledgerEntrySchema,
  idOf: ({ endpoint }) => endpoint.id,
};
export const serviceEntries: LedgerKind<ReportedService> = {
  name: 'services',
  schema: reportedServiceSchema,
  idOf: ({ id }) => id,
};

/** The file is written again when it has this many lines more than twice the entries. */
const spareLines = 1_000;

export class LedgerFile<Entry> implements LedgerStorage<Entry> {
  readonly #path: string;
  /** Undefined: the next write must write all entries. */
  #lines: number | undefined;

  constructor(
    private readonly kind: LedgerKind<Entry>,
    folder: string,
    private readonly bootId: string,
    private readonly unsaved: UnsavedFiles,
  ) {
    this.#path = join(folder, `${kind.name}.jsonl`);
  }

  read(): Map<string, Entry> | undefined {
    try {
      // After the last line break, there is nothing or an incomplete line.
      const [bootId, ...lines] = readOwnFile(this.#path).split('\n').slice(0, -1);
      if (bootId !== JSON.stringify(this.bootId)) return undefined;
      const entries = new Map<string, Entry>();
      for (const line of lines) {
        const change: unknown = JSON.parse(line);
        if (typeof change === 'string') entries.delete(change);
        else {
          const entry = this.kind.schema.parse(change);
          entries.set(this.kind.idOf(entry), entry);
        }
      }
      return entries;
    } catch {
      return undefined;
    }
  }

  write(entries: ReadonlyMap<string, Entry>, changed: readonly string[]): void {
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
    this.unsaved.save(`the list of its ${this.kind.name}`, writeAll);
  }
}

const textOf = (lines: readonly unknown[]): string =>
  lines.map((line) => `${JSON.stringify(line)}\n`).join('');
