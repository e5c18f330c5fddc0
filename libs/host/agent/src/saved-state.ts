// What a host saves so that it can run without a manager (P12): its committed share, what it uses its addresses for, and the statements of
// other hosts. The first line of the file has all of it, and each further line one change.
//
// Invariant (P1, P9, P10): a host confirms nothing that takes something away before that is on its disk. Otherwise a power cut would bring
// back a released address, clear frames or a deleted rule.
//
// Invariant (P13): networks, rules and ports are as the first line says. So a file that has lost its end opens nothing.

import { shareDeltaSchema, shareSchema, type Share, type ShareEndpoint } from '@skein/contracts';
import { KeptShare } from '@skein/share';
import * as z from 'zod';
import type { CorrectionSource } from './current-share';
import { ownEndpointSchema, type OwnEndpoint } from './own/own-endpoint';
import { ended, keyOf } from './own/own-records';
import { heardSchema, keyOf as heardKeyOf, type Heard } from './peers/heard-statements';
import type { Push, ShareChanges } from './share-intake';

/** None of its methods fails: if it cannot write, it deletes the file, so that no outdated state is read, and tries again later. */
export interface StateFile {
  /** Undefined if there is no file. */
  read(): string | undefined;
  /** Appends the line. Without one, or if the file has grown too long, replaces the file with `whole`. */
  write(whole: () => string, line?: string): void;
  /** Resolves when all that was written would survive a power cut. */
  sync(): Promise<void>;
}

export interface State {
  readonly share: Share;
  readonly own: readonly OwnEndpoint[];
  readonly heard: readonly Heard[];
  readonly aloneSince?: number | undefined;
}

export interface LoadedState extends State {
  /** The containers of the share have ended with an earlier boot. */
  readonly hasRebooted: boolean;
  /** A manager has sent a share during this boot. */
  readonly isConfirmed: boolean;
}

const wholeSchema = z.object({
  format: z.literal(1),
  hostId: z.string(),
  bootId: z.string(),
  /** The boot in which a manager has last sent a share. */
  confirmedBootId: z.string().optional(),
  share: shareSchema,
  own: z.array(ownEndpointSchema),
  heard: z.array(heardSchema),
  aloneSince: z.number().optional(),
});

const changeSchema = z.union([
  z.object({ delta: shareDeltaSchema }),
  z.object({ key: z.string(), own: ownEndpointSchema.nullable() }),
  z.object({ key: z.string(), heard: heardSchema.nullable() }),
  z.object({ aloneSince: z.number().nullable() }),
]);
type Change = z.input<typeof changeSchema>;

export interface SavedStateOptions {
  readonly hostId: string;
  readonly bootId: string;
  /** Absent: nothing is saved. */
  readonly file: StateFile | undefined;
  readonly current: () => State;
  readonly isOfRuntime: (endpoint: ShareEndpoint) => boolean;
}

export class SavedState implements CorrectionSource {
  /** From the agent's last run. Undefined if there is none, or the file is damaged. */
  readonly loaded: LoadedState | undefined;
  readonly #options: SavedStateOptions;
  #confirmedBootId: string | undefined;
  /** Until this run has a share, the file stays as the last one has left it. */
  #isBegun = false;
  /** The share has changed since the first line was written. */
  #hasDeltas = false;
  #synced: Promise<void> = Promise.resolve();

  constructor(options: SavedStateOptions) {
    const { hostId, bootId, file } = options;
    this.#options = options;
    const read = readState(file?.read() ?? '');
    if (read?.hostId !== hostId) return;
    const hasRebooted = read.bootId !== bootId;
    const own = hasRebooted ? read.own.map(afterBoot) : read.own;
    this.#confirmedBootId = read.confirmedBootId;
    this.loaded = { ...read, own, hasRebooted, isConfirmed: read.confirmedBootId === bootId };
  }

  /** Must have resolved before the share is confirmed. */
  get synced(): Promise<void> {
    return this.#synced;
  }

  /** Whether a manager has sent a share during this boot. */
  get isConfirmed(): boolean {
    return this.#confirmedBootId === this.#options.bootId;
  }

  /** To be called before the push is programmed, so that the file is never older than the kernel (P4). */
  pushed(push: Push): void {
    if (push.revision > 0) this.#confirmedBootId = this.#options.bootId;
    if (push.kind !== 'delta') return this.saveAll();
    this.#hasDeltas = true;
    this.note({ delta: push.delta });
  }

  saveAll(): void {
    [this.#isBegun, this.#hasDeltas] = [true, false];
    this.#options.file?.write(() => this.#whole());
  }

  note(change: Change): void {
    if (this.#isBegun)
      this.#options.file?.write(() => this.#whole(), `${JSON.stringify(change)}\n`);
  }

  follow(changes: ShareChanges | null): void {
    const { file } = this.#options;
    const mayClose = changes === null || changesRulesOrPorts(changes);
    if (mayClose && this.#hasDeltas) this.saveAll();
    if (file !== undefined && (mayClose || this.#takesAddress(changes))) this.#synced = file.sync();
  }

  corrections(): [] {
    return [];
  }

  /** The other changes are synced a moment later, so that starts and stops of containers don't wait for the disk. */
  #takesAddress({ endpoints }: ShareChanges): boolean {
    const { hostId, isOfRuntime } = this.#options;
    const useOf = (endpoint: ShareEndpoint | undefined): string[] =>
      endpoint?.host === hostId && (endpoint.isKept ?? isOfRuntime(endpoint))
        ? [keyOf(endpoint), ...(endpoint.allowedAddresses ?? [])]
        : [];
    const stillUsed = new Set(endpoints.flatMap(({ after }) => useOf(after)));
    return endpoints.some(({ before }) => useOf(before).some((each) => !stillUsed.has(each)));
  }

  #whole(): string {
    const { hostId, bootId, current } = this.#options;
    const head = { format: 1, hostId, bootId, confirmedBootId: this.#confirmedBootId };
    return `${JSON.stringify({ ...head, ...current() })}\n`;
  }
}

function afterBoot(own: OwnEndpoint): OwnEndpoint {
  if (own.state !== 'running') return own;
  // Invariant (P12): the store may have this id, even if a power cut has lost the note that it was sent.
  const storedIds = [...new Set([...own.storedIds, own.id])];
  return { ...ended(own, own.container ? 'stopped' : 'released'), storedIds };
}

function changesRulesOrPorts({ services, rules = [] }: ShareChanges): boolean {
  return (
    rules.length > 0 ||
    services.some(
      ({ before, after }) => JSON.stringify(before?.ports) !== JSON.stringify(after?.ports),
    )
  );
}

/**
 * A power cut may leave the lines since the last sync incomplete, or filled with zeros. They are ignored with all that follows. Any other
 * damage may hide a change that was confirmed, so then nothing is used.
 */
function readState(text: string): z.output<typeof wholeSchema> | undefined {
  const [first = '', ...lines] = (text.split('\0', 1)[0] ?? '').split('\n').slice(0, -1);
  try {
    const state = wholeSchema.parse(JSON.parse(first));
    const share = new KeptShare(state.share);
    const own = new Map(state.own.map((each) => [keyOf(each), each]));
    const heard = new Map(state.heard.map((each) => [heardKeyOf(each.statement), each]));
    let { aloneSince } = state;
    for (const change of lines.map((line) => changeSchema.parse(JSON.parse(line)))) {
      if ('delta' in change) share.apply(change.delta);
      else if ('own' in change) replace(own, change.key, change.own);
      else if ('heard' in change) replace(heard, change.key, change.heard);
      else aloneSince = change.aloneSince ?? undefined;
    }
    return {
      ...state,
      share: share.toShare(),
      own: [...own.values()],
      heard: [...heard.values()],
      aloneSince,
    };
  } catch {
    return undefined;
  }
}

function replace<Item>(items: Map<string, Item>, key: string, item: Item | null): void {
  items.delete(key);
  if (item !== null) items.set(key, item);
}
