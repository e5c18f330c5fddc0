// The addresses of the services that this host balances, kept while the agent restarts. After a restore they are reported to the registry,
// since clients have resolved them already.

import {
  pageOf,
  type PageRequest,
  type ReplyOf,
  type ReportedService,
  type reportServicesContract,
  type Share,
} from '@skein/contracts';
import type { ItemChange } from '@skein/dataplane';
import type { LedgerStorage } from './endpoint-ledger';

export type ServiceStorage = LedgerStorage<ReportedService>;

type Change = ItemChange<ReportedService>;

export class ServiceLedger {
  readonly #entries: Map<string, ReportedService>;

  constructor(
    private readonly storage: ServiceStorage | undefined,
    private readonly share: () => Share,
  ) {
    this.#entries = storage?.read() ?? new Map();
  }

  /** To be called with each share. `changes` is null if they are not known. A change of backends writes nothing. */
  follow(changes: readonly Change[] | null): void {
    const changed: string[] = [];
    for (const { before, after } of changes ?? this.#compareAll()) {
      const { id, networkId, name } = (after ?? before) as ReportedService;
      const addresses = after?.addresses ?? [];
      if (addresses.join() === (this.#entries.get(id)?.addresses.join() ?? '')) continue;
      if (addresses.length === 0) this.#entries.delete(id);
      else this.#entries.set(id, { id, networkId, name, addresses });
      changed.push(id);
    }
    if (changed.length > 0) this.storage?.write(this.#entries, changed);
  }

  report(page: PageRequest): ReplyOf<typeof reportServicesContract> {
    const { items: services, ...rest } = pageOf(this.#entries.values(), ({ id }) => id, page);
    return { services, ...rest };
  }

  #compareAll(): Change[] {
    const services = new Map(this.share().services?.map((each) => [each.id, each]));
    const ids = new Set([...this.#entries.keys(), ...services.keys()]);
    return [...ids].map((id) => ({ before: this.#entries.get(id), after: services.get(id) }));
  }
}
