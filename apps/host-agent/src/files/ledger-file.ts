// The file that keeps a ledger of this host's endpoints, services or late runs. The first line
// names its owner, and each further line is an entry or the id of a deleted one. Changes are
// appended, so that an attach costs the same among many endpoints.

import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ledgerEntrySchema, type LedgerEntry, type LedgerStorage } from '@skein/agent';
import { reportedServiceSchema, runSchema, type ReportedService, type Run } from '@skein/contracts';
import { Journal } from '@skein/machine';
import type * as z from 'zod';
import type { UnsavedFiles } from './unsaved-files';

interface LedgerKind<Entry> {
  readonly name: string;
  readonly schema: z.ZodType<Entry>;
  readonly idOf: (entry: Entry) => string;
  /** Other ledgers matter only until the next boot, and are not synced. */
  readonly outlivesBoot?: true;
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
export const runEntries: LedgerKind<Run> = {
  name: 'runs',
  schema: runSchema,
  idOf: ({ endpointId }) => endpointId,
  outlivesBoot: true,
};

const compactAfterBytes = 100 * 1_024;

export class LedgerFile<Entry> implements LedgerStorage<Entry> {
  readonly #journal: Journal;

  constructor(
    private readonly kind: LedgerKind<Entry>,
    folder: string,
    /** The id of the boot or of the host. The file of another owner is ignored. */
    private readonly owner: string,
    private readonly unsaved: UnsavedFiles,
  ) {
    const options = { compactAfterBytes, isVolatile: !kind.outlivesBoot };
    this.#journal = new Journal(join(folder, `${kind.name}.jsonl`), options);
  }

  read(): Map<string, Entry> | undefined {
    try {
      const [owner, ...lines] = (this.#journal.read() ?? '').split('\n').slice(0, -1);
      if (owner !== JSON.stringify(this.owner)) return undefined;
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
    if (this.#journal.append(textOf(changed.map((id) => entries.get(id) ?? id)))) {
      if (this.kind.outlivesBoot) void this.#journal.sync();
      return;
    }
    this.unsaved.save(`the list of its ${this.kind.name}`, () => {
      try {
        this.#journal.replace(textOf([this.owner, ...entries.values()]));
      } catch (thrown) {
        if (this.kind.outlivesBoot) throw thrown;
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
