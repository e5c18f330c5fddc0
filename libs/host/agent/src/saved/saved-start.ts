// Decides when an agent that has started runs from its saved state. It asks a manager first, because the host may have missed changes while it
// was off: it may have been removed, or a rule may have been deleted.

import type { Time } from '@skein/basics';
import type { Logger } from '@skein/messaging';
import type { OwnEndpoint } from '../share/own-endpoint';
import type { LoadedState, SavedState } from './saved-state';
import type { ShareIntake } from '../share/share-intake';

export interface SavedStartOptions {
  readonly saved: Pick<SavedState, 'loaded' | 'saveAll'>;
  readonly committed: ShareIntake;
  readonly waitsForManager: boolean;
  /** The endpoints that an agent of any release has programmed during this boot. */
  readonly programmedIds: readonly string[];
  /** Whether a NATS server answers. */
  readonly isConnected: () => boolean;
  readonly run: () => Promise<void>;
  readonly time: Time;
  readonly logger: Logger;
}

/** After a restart the kernel has the saved state already, so little is lost by using it. */
const afterRestartMs = 1_000;
/** After a boot: long enough to connect to NATS, and then to register, for which a fenced host must wait 7 s. */
const afterBootMs = { toConnect: 3_000, toRegister: 7_000 };
/** With the start of the agent and the first programming, on a slow machine. */
const longestMs = 30_000;

export class SavedStart {
  readonly #options: SavedStartOptions;
  #cancel: (() => void) | undefined;
  #running: Promise<void> | undefined;

  constructor(options: SavedStartOptions) {
    this.#options = options;
  }

  /** The longest time until the host runs from its saved state, unless a manager answers first. 0 if it will not. */
  get withinMs(): number {
    const state = this.#options.saved.loaded;
    return state !== undefined && this.#isUsable(state) ? longestMs : 0;
  }

  start(): void {
    const { saved, time, isConnected } = this.#options;
    const run = (): void => void this.now();
    if (saved.loaded === undefined) return;
    if (saved.loaded.isConfirmed) this.#cancel = time.after(afterRestartMs, run);
    else {
      this.#cancel = time.after(afterBootMs.toConnect, () => {
        if (isConnected()) this.#cancel = time.after(afterBootMs.toRegister, run);
        else run();
      });
    }
  }

  /** Runs from the saved state, unless the host has a share already or must not. Resolves when that is programmed. */
  async now(): Promise<void> {
    const { saved, committed, run, logger } = this.#options;
    const state = saved.loaded;
    if (state !== undefined && !committed.isKnown && this.#isUsable(state)) {
      logger.warn(
        { hasRebooted: state.hasRebooted },
        'no manager answers: running from the saved state',
      );
      committed.restore(state.share);
      saved.saveAll();
      this.#running = run();
    }
    await this.#running;
  }

  stop(): void {
    this.#cancel?.();
  }

  #isUsable(state: LoadedState): boolean {
    const { waitsForManager, programmedIds } = this.#options;
    return (state.isConfirmed || !waitsForManager) && !isOutdated(state, programmedIds);
  }
}

/** Returns the saved uses that the host goes by. An outdated state may have ended containers. */
export function savedUses(
  state: LoadedState | undefined,
  programmedIds: readonly string[],
): readonly OwnEndpoint[] {
  if (state === undefined || !isOutdated(state, programmedIds)) return state?.own ?? [];
  return state.own.filter(({ id }) => programmedIds.includes(id));
}

/**
 * Invariant (P4): an agent before release 0.3.0 saves nothing. If it has attached containers since,
 * this state would unplug them.
 */
function isOutdated({ share, own }: LoadedState, programmedIds: readonly string[]): boolean {
  const known = new Set([...share.endpoints, ...own].map(({ id }) => id));
  return programmedIds.some((id) => !known.has(id));
}
