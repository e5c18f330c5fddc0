// The statements of other hosts that this host goes by. They last for as long as no manager can replace them, also when their sender's agent
// ends: its containers run on (P4).

import type { Time } from '@skein/basics';
import type { Share } from '@skein/contracts';
import * as z from 'zod';
import { isFenced, type Correction, type CorrectionSource } from '../current-share';
import { unnamed } from '../own/own-endpoint';
import type { ShareIntake } from '../share-intake';
import { statementSchema, type Statement } from './statement';
import { KnownNetwork } from './statement-corrections';

export const heardSchema = z.object({
  statement: statementSchema,
  version: z.string(),
  /** No manager has sent this host anything since it arrived. */
  isNewer: z.boolean(),
});
export type Heard = z.output<typeof heardSchema>;

export interface HeardStatementsOptions {
  readonly committed: ShareIntake;
  /** From the agent's last run. */
  readonly saved: readonly Heard[];
  /** That run was during this boot, so it may have confirmed a push a moment ago. */
  readonly isRestart: boolean;
  readonly hasManager: () => boolean;
  /** Null: the statement is forgotten. */
  readonly save: (key: string, heard: Heard | null) => void;
  readonly time: Pick<Time, 'monotonicMs'>;
}

/** A host that is up reports to a manager within a few seconds. After this time, the store knows better than its last statement. */
const outdatedAfterMs = 15_000;
/** A host that the store has as down counts as up while it has answered within this time. Hosts ask each second. */
const revivedForMs = 5_000;
/** For this long after a push, other hosts may still lack it. An attach waits as long for them. */
const pushSpreadsMs = 3_000;

export const pairKey = (networkId: string, host: string): string => `${networkId} ${host}`;

export class HeardStatements implements CorrectionSource {
  readonly #options: HeardStatementsOptions;
  /** All by network and host. */
  readonly #heard = new Map<string, Heard>();
  readonly #confirmedAtMs = new Map<string, number>();
  readonly #corrections = new Map<string, readonly Correction[]>();
  /** By id, built when they are needed. */
  readonly #networks = new Map<string, KnownNetwork>();
  #revision = 0;
  #pushedAtMs = -Infinity;
  #digest = '';
  #revived: readonly string[] = [];

  constructor(options: HeardStatementsOptions) {
    this.#options = options;
    for (const heard of options.saved) this.#heard.set(keyOf(heard.statement), heard);
    // A statement that is already newer than the share shows that the last push is old. It must stay in force (P4).
    if (options.isRestart && !options.saved.some(({ isNewer }) => isNewer))
      this.#pushedAtMs = options.time.monotonicMs();
  }

  get all(): Heard[] {
    return [...this.#heard.values()];
  }

  versionOf(networkId: string, host: string): string | undefined {
    return this.#heard.get(pairKey(networkId, host))?.version;
  }

  /** Those that change the share. Their senders must be asked whether they still hold. */
  inUse(): Statement[] {
    const down = this.#downHosts();
    const isUsed = (key: string, { host }: Statement): boolean =>
      down.has(host) || (this.#corrections.get(key)?.length ?? 0) > 0;
    return [...this.#heard].flatMap(([key, { statement }]) =>
      isUsed(key, statement) ? statement : [],
    );
  }

  /** Takes a new statement. */
  put(statement: Statement, version: string): void {
    const key = keyOf(statement);
    this.#confirmedAtMs.set(key, this.#options.time.monotonicMs());
    this.#set(key, { statement, version, isNewer: this.#isCutOff() });
  }

  /** The sender says that the known statement still holds. Returns whether the share may change. */
  confirm(networkId: string, host: string): boolean {
    const key = pairKey(networkId, host);
    const heard = this.#heard.get(key);
    if (heard === undefined) return false;
    this.#confirmedAtMs.set(key, this.#options.time.monotonicMs());
    const becomesNewer = !heard.isNewer && this.#isCutOff();
    if (becomesNewer) this.#set(key, { ...heard, isNewer: true });
    return becomesNewer || (!this.#revived.includes(host) && this.#downHosts().has(host));
  }

  /** Forgets the statements that the store has replaced. Returns whether the share may change. */
  expire(): boolean {
    const down = this.#downHosts();
    let isChanged = this.#findRevived().join() !== this.#revived.join();
    for (const [key, { statement }] of this.#options.hasManager() ? this.#heard : []) {
      // A statement from the last run gets the same time as a new one.
      if (!this.#confirmedAtMs.has(key))
        this.#confirmedAtMs.set(key, this.#options.time.monotonicMs() - revivedForMs);
      if (down.has(statement.host) || this.#silentMs(key) < outdatedAfterMs) continue;
      isChanged ||= (this.#corrections.get(key)?.length ?? 0) > 0;
      this.#set(key, null);
    }
    return isChanged;
  }

  follow(): void {
    const { committed } = this.#options;
    const isPushed = committed.revision !== this.#revision;
    if (isPushed) this.#pushedAtMs = this.#options.time.monotonicMs();
    if (isPushed || committed.digest !== this.#digest) {
      [this.#revision, this.#digest] = [committed.revision, committed.digest];
      this.#networks.clear();
      this.#corrections.clear();
      this.#afterChange(isPushed);
    }
    const revived = this.#findRevived();
    if (revived.join() !== this.#revived.join()) this.#corrections.clear();
    this.#revived = revived;
  }

  corrections(): Correction[] {
    if (this.#heard.size === 0) return [];
    const { share, revision } = this.#options.committed;
    for (const [key, { statement, isNewer }] of this.#heard) {
      if (this.#corrections.has(key)) continue;
      const { networkId, host } = statement;
      const network = this.#networks.get(networkId) ?? new KnownNetwork(share, networkId);
      this.#networks.set(networkId, network);
      const trust = { isNewer, isRevived: this.#revived.includes(host), revision };
      this.#corrections.set(
        key,
        isFenced(share, networkId) ? [] : network.correctionsBy(statement, trust),
      );
    }
    return [...[...this.#corrections.values()].flat(), ...this.#silenced(share)];
  }

  revived(): readonly string[] {
    return this.#revived;
  }

  /** Invariant (P6): after an outage, pushes can arrive before a heartbeat is answered. A statement may be older than those. */
  #isCutOff(): boolean {
    const { hasManager, time } = this.#options;
    return !hasManager() && time.monotonicMs() - this.#pushedAtMs >= pushSpreadsMs;
  }

  /** Invariant (P5): nothing stays of a network or a host that has left the share. */
  #afterChange(isPushed: boolean): void {
    if (this.#heard.size === 0) return;
    const { networks, hosts } = this.#options.committed.share;
    const [networkIds, hostIds] = [networks, hosts].map(
      (items) => new Set(items.map(({ id }) => id)),
    );
    for (const [key, heard] of this.#heard) {
      const { networkId, host } = heard.statement;
      if (!networkIds?.has(networkId) || !hostIds?.has(host)) this.#set(key, null);
      else if (heard.isNewer && isPushed) this.#set(key, { ...heard, isNewer: false });
    }
  }

  /** A host that is down has no lease, so its endpoints in fenced networks get no names back. Their rows stay as committed (P2). */
  #silenced(share: Share): Correction[] {
    if (this.#revived.length === 0) return [];
    return share.endpoints
      .filter(({ host, networkId }) => this.#revived.includes(host) && isFenced(share, networkId))
      .filter(({ isKept }) => isKept !== true)
      .map(({ given: _given, service: _service, ...row }) => ({
        networkId: row.networkId,
        replaces: row.id,
        endpoint: { ...row, name: unnamed(row.id), aliases: [], unready: 'stopped' },
      }));
  }

  #findRevived(): string[] {
    const down = this.#downHosts();
    const hosts = [...this.#heard].flatMap(([key, { statement }]) =>
      down.has(statement.host) && this.#silentMs(key) < revivedForMs ? statement.host : [],
    );
    return [...new Set(hosts)].sort();
  }

  #downHosts(): ReadonlySet<string> {
    const hosts = this.#heard.size === 0 ? [] : this.#options.committed.share.hosts;
    return new Set(hosts.flatMap(({ id, live }) => (live ? [] : id)));
  }

  #silentMs(key: string): number {
    return this.#options.time.monotonicMs() - (this.#confirmedAtMs.get(key) ?? -Infinity);
  }

  #set(key: string, heard: Heard | null): void {
    if (heard !== null) this.#heard.set(key, heard);
    else for (const map of [this.#heard, this.#confirmedAtMs]) map.delete(key);
    this.#corrections.delete(key);
    this.#options.save(key, heard);
  }
}

export const keyOf = ({ networkId, host }: Statement): string => pairKey(networkId, host);
