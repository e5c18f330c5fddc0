// The file that keeps a ledger of this host's endpoints or services. The first line names the boot, and each further line is an entry or
// the id of a deleted one. Changes are appended, so that an attach costs the same among many endpoints.

import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ledgerEntrySchema, type LedgerEntry, type LedgerStorage } from '@skein/agent';
import { reportedServiceSchema, type ReportedService } from '@skein/contracts';
import { Journal } from '@skein/machine';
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

/** A ledger matters only until the next boot. */
const journalOptions = { compactAfterBytes: 100 * 1_024, isVolatile: true };

export class LedgerFile<Entry> implements LedgerStorage<Entry> {
  readonly #journal: Journal;

  constructor(
    private readonly kind: LedgerKind<Entry>,
    folder: string,
    private readonly bootId: string,
    private readonly unsaved: UnsavedFiles,
  ) {
    this.#journal = new Journal(join(folder, `${kind.name}.jsonl`), journalOptions);
  }

  read(): Map<string, Entry> | undefined {
    try {
      const [bootId, ...lines] = (this.#journal.read() ?? '').split('\n').slice(0, -1);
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
    if (this.#journal.append(textOf(changed.map((id) => entries.get(id) ?? id)))) return;
    this.unsaved.save(`the list of its ${this.kind.name}`, () => {
      try {
        this.#journal.replace(textOf([this.bootId, ...entries.values()]));
      } catch (thrown) {
        // An outdated file would be reported as current. Without a file, the host reports nothing.
        if (!isDeepStrictEqual(asJson(this.read()), asJson(entries))) this.#journal.remove();
        throw thrown;
      }
    });
  }
}

const asJson = (entries: ReadonlyMap<string, unknown> | undefined): unknown =>
  entries && JSON.parse(JSON.stringify(Object.fromEntries(entries)));

const textOf = (lines: readonly unknown[]): string =>
  lines.map((line) => `${JSON.stringify(line)}\n`).join('');
