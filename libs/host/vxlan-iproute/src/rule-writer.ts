// Writes the nftables part of a plan: the rules of networks' ports and of the host's VXLAN port. Each transaction is
// written completely or not at all. The rules are in guard.ts, source-filter.ts and member-filter.ts.

import type { Change, KernelFault } from '@skein/vxlan';
import { programFailed, type Batches, type ExistingPlace } from './batches';
import { closedGuard } from './guard';
import type { MemberFilter } from './member-filter';
import { filterOfPort, sharedFilter, withoutPort } from './source-filter';

export type UnderlayChange = Extract<Change, { kind: 'underlay' | 'vni' | 'member' }>;
export type RuleChange = Extract<Change, { kind: 'guard' | 'filter' | 'source' }>;
export type NetworkChange = Exclude<Change, UnderlayChange>;
type DeviceChange = Exclude<NetworkChange, RuleChange | { kind: 'detour' }>;

export function isOfUnderlay(change: Change): change is UnderlayChange {
  return change.kind === 'underlay' || change.kind === 'vni' || change.kind === 'member';
}

function isRule(change: NetworkChange): change is RuleChange {
  return change.kind === 'guard' || change.kind === 'filter' || change.kind === 'source';
}

/** Separates the changes by nftables from those by iproute2. */
export function parted(changes: readonly NetworkChange[]) {
  const devices = changes.filter(
    (change): change is DeviceChange => !isRule(change) && change.kind !== 'detour',
  );
  return { rules: changes.filter(isRule), devices };
}

export function rulesScript(changes: readonly RuleChange[]): string {
  return changes.map(scriptOf).join('\n');
}

function scriptOf(change: RuleChange): string {
  switch (change.kind) {
    case 'guard':
      return closedGuard();
    case 'filter':
      return sharedFilter(change.mtu);
    case 'source':
      return change.action === 'put' ? filterOfPort(change.source) : withoutPort(change.port);
  }
}

/** Kinds of changes that replace whole tables. */
const wholeTables: ReadonlySet<Change['kind']> = new Set(['guard', 'filter', 'underlay', 'vni']);

export class RuleWriter {
  constructor(
    private readonly batches: Batches,
    private readonly members: MemberFilter,
  ) {}

  /** Writes the filter of members. */
  async writeMembers(changes: readonly UnderlayChange[], faults: KernelFault[]): Promise<void> {
    if (changes.length === 0) return;
    await this.#write(this.members.script(changes), { at: 'host' }, changes, faults);
  }

  /**
   * Writes the rules while the devices are being created: since Linux 6.16 a chain can be added before its device
   * exists. If that fails, writes them afterwards. Returns the rules that could not be written.
   */
  async writeBeside(
    devices: Promise<unknown>,
    inside: ExistingPlace,
    rules: readonly RuleChange[],
    faults: KernelFault[],
  ): Promise<readonly RuleChange[]> {
    const early = this.#write(rulesScript(rules), inside, rules, []);
    const [isWritten] = await Promise.all([early, devices]);
    return isWritten ? [] : this.#writeRules(inside, rules, faults);
  }

  /**
   * Writes all rules in one transaction if possible, otherwise one by one, so that a missing port does not affect the
   * others.
   */
  async #writeRules(
    inside: ExistingPlace,
    rules: readonly RuleChange[],
    faults: KernelFault[],
  ): Promise<readonly RuleChange[]> {
    const first: KernelFault[] = [];
    if (await this.#write(rulesScript(rules), inside, rules, first)) return [];
    if (rules.length === 1) {
      faults.push(...first);
      return rules;
    }
    const failed: RuleChange[] = [];
    for (const rule of rules) {
      if (!(await this.#write(rulesScript([rule]), inside, [rule], faults))) failed.push(rule);
    }
    return failed;
  }

  /** Writes everything or nothing. Returns false if nothing was written. */
  async #write(
    script: string,
    place: ExistingPlace,
    changes: readonly Change[],
    faults: KernelFault[],
  ): Promise<boolean> {
    if (changes.length === 0) return true;
    const isWhole = changes.some(({ kind }) => wholeTables.has(kind));
    const fault = await this.batches.nft(place, script, isWhole);
    if (fault === null) return true;
    const message = `the rules could not be written: ${fault}`;
    faults.push(...changes.map((change) => programFailed(change, message)));
    return false;
  }
}
