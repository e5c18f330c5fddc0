// What this host has programmed, repaired and dropped, and what has failed. The registry gets it in
// heartbeats and in the answers to its pushes.

import { maxListedFaults } from '@skein/contracts';
import { fault, type Fault } from '@skein/problems';
import { LastAttach } from '../kernel/last-attach';
import type { Reconciler } from '../kernel/reconciler';
import type { Repair } from '../kernel/repairs';
import type { Needs } from '../needs';
import type { CurrentShare } from '../share/current-share';
import type { EndpointChange, ProgramReply } from '../share/share-intake';

export interface HostStatusOptions extends Needs<'hostId' | 'bootId'> {
  readonly netnsPrefix: string;
  readonly current: CurrentShare;
  readonly reconciler: Reconciler;
  /** Returns the faults that concern the whole host. */
  readonly hostFaults: () => Fault[];
}

/** The faults of a reply must fit into one message. */
const maxFaults = 2_000;

export class HostStatus {
  /** The revision and the digest of the share that was last programmed. */
  programmed = { revision: 0, digest: '' };
  /** The number of changes since the start because the kernel had drifted, by kind. */
  repairs: Readonly<Record<string, number>> = {};
  /** Set from an exception until a whole share has been programmed. */
  failure: string | undefined;
  readonly #lastAttach: LastAttach;

  constructor(private readonly options: HostStatusOptions) {
    this.#lastAttach = new LastAttach(options.hostId, options.current);
  }

  /** Faults with a wider effect come first. */
  get faults(): readonly Fault[] {
    const { hostFaults, reconciler } = this.options;
    const ofHost = hostFaults();
    if (this.failure !== undefined)
      ofHost.unshift(fault('program_failed.kernel', { error: this.failure }, {}));
    return [...ofHost, ...this.#lastAttach.faults, ...reconciler.faults].slice(0, maxFaults);
  }

  /** The frames with a spoofed source, by the name of the network. They may be a few checks old. */
  get spoofed(): [string, number][] {
    const { current, reconciler, netnsPrefix } = this.options;
    const { spoofed } = reconciler.dropped;
    return current.share.networks.map(({ name, vni }) => [
      name,
      spoofed.get(`${netnsPrefix}${vni}`) ?? 0,
    ]);
  }

  /** The fields with which each report of this host begins. */
  get head(): Pick<ProgramReply, 'host' | 'bootId' | 'programmed' | 'digest'> {
    const { hostId: host, bootId } = this.options;
    return { host, bootId, programmed: this.programmed.revision, digest: this.programmed.digest };
  }

  get heartbeat() {
    const { reconciler } = this.options;
    const faults = this.faults.slice(0, maxListedFaults);
    const { strangers } = reconciler.dropped;
    const spoofed = this.spoofed.reduce((sum, [, count]) => sum + count, 0);
    const dropped = spoofed + strangers > 0 && { dropped: { spoofed, strangers } };
    const listed = faults.length > 0 && { faults };
    return { ...this.head, repairs: this.repairs, ...listed, ...dropped };
  }

  reply(more: Partial<ProgramReply>): ProgramReply {
    const ending = this.options.reconciler.forbidden.isEnding && { isEnding: true };
    return { ...this.head, ...ending, snapshotWanted: false, faults: [], ...more };
  }

  /** `changed` is null after a whole share. */
  noteProgrammed(changed: readonly EndpointChange[] | null): void {
    const { current, reconciler } = this.options;
    const { revision, digest } = current.committed;
    this.#lastAttach.follow(changed, reconciler.faults);
    // The registry has not sent a saved share, and must not take it for one of its own.
    if (revision > 0) this.programmed = { revision, digest };
  }

  noteRepair({ kind, count }: Repair): void {
    this.repairs = { ...this.repairs, [kind]: (this.repairs[kind] ?? 0) + count };
  }
}
