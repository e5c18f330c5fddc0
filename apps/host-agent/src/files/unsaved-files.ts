// Files that the agent could not write, as on a full disk. The agent goes on without them, reports a fault, and tries again.

import type { Logger } from '@skein/messaging';
import type { Time } from '@skein/basics';
import { fault, type Fault } from '@skein/problems';

const retryMs = 5_000;

export class UnsavedFiles {
  readonly #failed = new Map<string, { readonly reason: string; readonly cancel: () => void }>();

  constructor(
    private readonly time: Pick<Time, 'after'>,
    private readonly logger: Logger,
  ) {}

  get faults(): Fault[] {
    return [...this.#failed].map(([content, { reason }]) =>
      fault('save_failed', { content, reason }),
    );
  }

  /** Calls `write` until it succeeds, or the same content is saved again. Never throws. */
  save(content: string, write: () => void): void {
    const before = this.#failed.get(content);
    before?.cancel();
    try {
      write();
      this.#failed.delete(content);
    } catch (thrown) {
      const reason = thrown instanceof Error ? thrown.message : String(thrown);
      if (before === undefined) this.logger.failed('save a file', { content, reason }, 'error');
      const cancel = this.time.after(retryMs, () => this.save(content, write));
      this.#failed.set(content, { reason, cancel });
    }
  }
}
