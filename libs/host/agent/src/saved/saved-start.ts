// Decides when an agent that has started runs from its saved state. It asks a manager first, because the host may have missed changes while it
// was off: it may have been removed, or a rule may have been deleted.

import type { Mailbox } from '../mailbox';
import type { Needs } from '../needs';
import type { LoadedState, SavedState } from './saved-state';

export interface SavedStartOptions extends Needs<'committed' | 'time' | 'logger'> {
  readonly loaded: LoadedState | undefined;
  readonly saved: Pick<SavedState, 'saveAll'>;
  readonly waitsForManager: boolean;
  readonly messenger: { readonly connected: boolean };
  readonly link: { goAlone(): void };
  readonly mailbox: Mailbox;
}

/** After a restart the kernel has the saved state already, so little is lost by using it. */
const afterRestartMs = 1_000;
/** After a boot: long enough to connect to NATS, and then to register, for which a fenced host must wait 7 s. */
const afterBootMs = { toConnect: 3_000, toRegister: 7_000 };
/** With the start of the agent and the first programming, on a slow machine. */
const longestMs = 30_000;

export class SavedStart {
  #cancel: (() => void) | undefined;
  #running: Promise<void> | undefined;

  constructor(private readonly options: SavedStartOptions) {}

  /** The longest time until the host runs from its saved state. 0 if it never will. */
  get withinMs(): number {
    return this.#usable === undefined ? 0 : longestMs;
  }

  start(): void {
    const { loaded, time, messenger } = this.options;
    const run = (): void => void this.now();
    if (loaded === undefined) return;
    if (loaded.isConfirmed) this.#cancel = time.after(afterRestartMs, run);
    else {
      this.#cancel = time.after(afterBootMs.toConnect, () => {
        if (messenger.connected) this.#cancel = time.after(afterBootMs.toRegister, run);
        else run();
      });
    }
  }

  /** Runs from the saved state, unless the host has a share. Resolves when that is programmed. */
  async now(): Promise<void> {
    const { saved, committed, link, mailbox, logger } = this.options;
    const state = this.#usable;
    if (state !== undefined && !committed.isKnown) {
      const facts = { hasRebooted: state.hasRebooted };
      logger.warn(facts, 'no manager answers: running from the saved state');
      committed.restore(state.share);
      saved.saveAll();
      link.goAlone();
      // After a failure too, so that the runtimes' calls get its reason.
      const started = (): void => mailbox.post({ kind: 'savedStarted' });
      this.#running = mailbox.program().then(started, started);
    }
    await this.#running;
  }

  stop(): void {
    this.#cancel?.();
  }

  get #usable(): LoadedState | undefined {
    const { loaded, waitsForManager } = this.options;
    if (loaded === undefined) return undefined;
    return loaded.isConfirmed || !waitsForManager ? loaded : undefined;
  }
}
