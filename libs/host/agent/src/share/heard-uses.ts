// The uses that other hosts have told this one, and that are newer than the committed share. Each
// stays until the share has that version or the grant has ended, however long its sender is silent.

import { stampOf } from '@skein/share';
import { judgeEntry, outranks, toldStampUnder } from '@skein/uses';
import type { Needs } from '../needs';
import { isFenced, type UseSource } from './current-share';
import type { NewerUse } from './newer-uses';
import { KnownNetwork } from './known-network';
import { heardKey, type Heard, type Objection, type Statement } from './statement';

export interface HeardUsesOptions extends Needs<'committed' | 'mailbox'> {
  /** The uses that the agent's last run has heard. */
  readonly saved: readonly Heard[];
}

export class HeardUses implements UseSource {
  readonly #heard: Map<string, Heard>;
  /** The networks of the share with this digest, indexed when they are needed. */
  #indexed = { digest: '', networks: new Map<string, KnownNetwork>() };

  constructor(private readonly options: HeardUsesOptions) {
    this.#heard = new Map(options.saved.map((heard) => [heardKey(heard), heard]));
  }

  get all(): Heard[] {
    return [...this.#heard.values()];
  }

  /** Takes the newer entries of a statement. Returns the stamps that its sender must outbid. */
  hear({ host, networkId, entries, isPartial }: Statement): Objection[] {
    const { holders, isEntry } = this.#network(networkId);
    // The sender has missed that this host has endpoints here, and tells it too little.
    if (isPartial && !isEntry) return [];
    const told = new Map(entries.map((entry) => [entry.address, entry]));
    const earlier = this.all.filter((heard) => heard.networkId === networkId);
    const addresses = [...told.keys(), ...holders.keys(), ...earlier.map((each) => each.address)];
    return [...new Set(addresses)].flatMap((address): Objection[] => {
      const key = heardKey({ networkId, address });
      const entry = told.get(address);
      const holder = holders.get(address);
      const heard = this.#heard.get(key);
      if (((holder ?? heard)?.host ?? host) !== host) return [];
      // Without a known grant there is no order, and the last statement counts.
      if (holder) {
        const stored = stampOf(holder);
        const stamp = heard ? toldStampUnder(stored.grant, heard) : stored;
        const toldStamp = entry && toldStampUnder(stored.grant, entry);
        const isRunning = heard ? heard.endpoint !== undefined : !holder.isKept;
        const verdict = judgeEntry(toldStamp, { stamp, isRunning });
        if (verdict !== 'take') return verdict === 'object' ? [{ address, stamp }] : [];
      }
      this.#set(key, entry && { ...entry, host, networkId, isPartial });
      return [];
    });
  }

  follow(): void {
    for (const [key, heard] of this.#heard) if (!this.#isNews(heard)) this.#set(key, undefined);
  }

  newerUses(): NewerUse[] {
    return this.all.map((heard) => this.#network(heard.networkId).newerUseOf(heard.host, heard));
  }

  #isNews(heard: Heard): boolean {
    const { networkId, host, address, isPartial, services = [] } = heard;
    const { share } = this.options.committed;
    const { holders, isEntry } = this.#network(networkId);
    const holder = holders.get(address);
    if (isFenced(share, networkId) || (isPartial && !isEntry)) return false;
    if (holder !== undefined) {
      const stored = stampOf(holder);
      return holder.host === host && outranks(toldStampUnder(stored.grant, heard), stored);
    }
    // A backend can start with an address of its host that no published service had.
    const hasBackendThere = (name: string): boolean =>
      this.options.committed.service(`${networkId}/${name}`)?.backendHosts?.includes(host) === true;
    return isEntry && services.some(hasBackendThere);
  }

  #set(key: string, heard: Heard | undefined): void {
    const news = heard && this.#isNews(heard) ? heard : undefined;
    if (JSON.stringify(news) === JSON.stringify(this.#heard.get(key))) return;
    if (news === undefined) this.#heard.delete(key);
    else this.#heard.set(key, news);
    this.options.mailbox.post({ kind: 'save', change: { key, heard: news ?? null } });
  }

  #network(id: string): KnownNetwork {
    const { share, digest } = this.options.committed;
    if (this.#indexed.digest !== digest) this.#indexed = { digest, networks: new Map() };
    return this.#indexed.networks.getOrInsertComputed(id, () => new KnownNetwork(share, id));
  }
}
