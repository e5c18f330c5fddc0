// What a host saves so that it can run without a manager (P12): its committed share, what it uses
// its addresses for, and the uses that other hosts have told it.
//
// Invariant (P1, P9, P10): a host confirms nothing that takes something away before that is on its disk. Otherwise a power cut would bring
// back a released address, clear frames or a deleted rule.
//
// Invariant (P13): networks, rules, ports and the end of a device are as the first line says. So a
// file that has lost its end opens nothing.

import type { Share, ShareEndpoint } from '@skein/contracts';
import { canonicalJson, isOfRuntime } from '@skein/share';
import type { Needs } from '../needs';
import { keyOf } from '../share/current-share';
import { shownUse } from '../share/own-endpoint';
import type { Push, ShareChanges, ShareIntake } from '../share/share-intake';
import { changeLine, readState, wholeLine } from './saved-format';
import type { Change, State, WholeState } from './saved-format';

/** None of its methods fails. If it cannot write, it keeps the file, and tries again later. */
export interface StateFile {
  /** Undefined if there is no file. */
  read(): string | undefined;
  /** Returns a later text than `read`, if the disk was full during this boot. */
  readUnsaved?(): string | undefined;
  /** Appends the line. Without one, or if the file has grown too long, replaces the file with `whole`. */
  write(whole: () => string, line?: string): void;
  /** Resolves to whether all that was written would survive a power cut. */
  sync(): Promise<boolean>;
  /** Deletes the file. It is written again as soon as that is possible. */
  discard(): void;
}

export interface LoadedState extends WholeState {
  /** The containers of the share have ended with an earlier boot. */
  readonly hasRebooted: boolean;
  /** A manager has sent a share during this boot. */
  readonly isConfirmed: boolean;
}

export interface SavedStateOptions extends Needs<'hostId' | 'bootId'> {
  /** Absent: nothing is saved. */
  readonly file: StateFile | undefined;
  readonly loaded: LoadedState | undefined;
  readonly committed: Pick<ShareIntake, 'received'>;
  readonly own: { readonly records: State['own'] };
  readonly heard: { readonly all: State['heard'] };
  readonly link: Pick<State, 'aloneSince'>;
}

/** Returns what the agent's last run has saved. Undefined if there is none, or it is damaged. */
export function loadState(
  file: StateFile | undefined,
  { hostId, bootId }: Pick<WholeState, 'hostId' | 'bootId'>,
): LoadedState | undefined {
  const read = readState(file?.readUnsaved?.() ?? file?.read() ?? '');
  if (read?.hostId !== hostId) return undefined;
  const hasRebooted = read.bootId !== bootId;
  // A use that says no more than the share is not saved.
  const keys = new Set(read.own.map(keyOf));
  const shown = read.share.endpoints
    .filter(({ host, device }) => host === hostId && device === undefined)
    .map(shownUse);
  const own = [...shown.filter((use) => !keys.has(keyOf(use))), ...read.own];
  return { ...read, own, hasRebooted, isConfirmed: read.confirmedBootId === bootId };
}

export class SavedState {
  #confirmedBootId: string | undefined;
  /** Until this run has a share, the file stays as the last one has left it. */
  #isBegun = false;
  /** The share has changed since the first line was written. */
  #hasDeltas = false;
  #synced: Promise<void> = Promise.resolve();

  constructor(private readonly options: SavedStateOptions) {
    this.#confirmedBootId = options.loaded?.confirmedBootId;
  }

  /** Must have resolved before the share is confirmed. */
  get synced(): Promise<void> {
    return this.#synced;
  }

  /** Whether a manager has sent a share during this boot. */
  get isConfirmed(): boolean {
    return this.#confirmedBootId === this.options.bootId;
  }

  /** To be called before the push is programmed, so that the file is never older than the kernel (P4). */
  pushed(push: Push): void {
    if (push.revision > 0) this.#confirmedBootId = this.options.bootId;
    if (push.kind !== 'delta') return this.saveAll();
    this.#hasDeltas = true;
    this.note({ delta: push.delta });
  }

  saveAll(): void {
    [this.#isBegun, this.#hasDeltas] = [true, false];
    this.options.file?.write(() => this.#whole());
  }

  note(change: Change): void {
    if (this.#isBegun) this.options.file?.write(() => this.#whole(), changeLine(change));
  }

  follow(changes: ShareChanges | null): void {
    const { file } = this.options;
    const mayClose = changes === null || changesRulesOrPorts(changes) || changesDevices(changes);
    if (mayClose && this.#hasDeltas) this.saveAll();
    if (file !== undefined && (mayClose || this.#takesAddress(changes)))
      this.#synced = this.#sync(file);
  }

  /** On a full disk, the file stays until it would allow something that has been taken away. */
  async #sync(file: StateFile): Promise<void> {
    const { hostId, committed } = this.options;
    if (await file.sync()) return;
    const saved = readState(file.read() ?? '');
    if (saved === undefined) return;
    const allowed = new Set(permissionsIn(committed.received, hostId));
    if (permissionsIn(saved.share, hostId).some((text) => !allowed.has(text))) file.discard();
  }

  /** The other changes are synced a moment later, so that starts and stops of containers don't wait for the disk. */
  #takesAddress({ endpoints }: ShareChanges): boolean {
    const { hostId } = this.options;
    const stillUsed = new Set(endpoints.flatMap(({ after }) => addressesOf(after, hostId)));
    return endpoints.some(({ before }) =>
      addressesOf(before, hostId).some((each) => !stillUsed.has(each)),
    );
  }

  #whole(): string {
    const { hostId, bootId, committed, own, heard, link } = this.options;
    const state = { share: committed.received, own: own.records, heard: heard.all };
    const owner = { hostId, bootId, confirmedBootId: this.#confirmedBootId };
    return wholeLine({ ...owner, ...state, aloneSince: link.aloneSince });
  }
}

/** Returns the addresses that the host would use after a boot, because of this endpoint. */
function addressesOf(endpoint: ShareEndpoint | undefined, hostId: string): string[] {
  const mayReturn = endpoint?.host === hostId && (endpoint.isKept ?? isOfRuntime(endpoint));
  return mayReturn ? [keyOf(endpoint), ...(endpoint.allowedAddresses ?? [])] : [];
}

/** Returns one text for each thing that a host which runs from this share would allow. */
function permissionsIn(share: Share, hostId: string): string[] {
  const { hosts, networks, endpoints, services = [], rules = [] } = share;
  return [
    ...hosts.map(({ id, vtep }) => ({ id, vtep })),
    ...networks.map(({ drainedHosts: _, ...network }) => network),
    ...endpoints.flatMap((endpoint) => addressesOf(endpoint, hostId)),
    ...services.flatMap(({ id, ports = [] }) => ports.map((port) => ({ id, port }))),
    ...rules,
    ...endpoints.filter(({ device }) => device !== undefined),
  ].map(canonicalJson);
}

/** Returns whether a device was removed or changed. */
function changesDevices({ endpoints }: ShareChanges): boolean {
  return endpoints.some(({ before }) => before?.device !== undefined);
}

function changesRulesOrPorts({ services, rules = [] }: ShareChanges): boolean {
  return (
    rules.length > 0 ||
    services.some(
      ({ before, after }) => JSON.stringify(before?.ports) !== JSON.stringify(after?.ports),
    )
  );
}
