// Files that the agent could not write, as on a full disk. The agent goes on without them, reports a fault, and tries again.

import { noNetwork, type AgentFault } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import type { Time } from '@skein/basics';

const retryMs = 5_000;

export class UnsavedFiles {
  readonly #failed = new Map<string, { readonly reason: string; readonly cancel: () => void }>();

  constructor(
    private readonly time: Pick<Time, 'after'>,
    private readonly logger: Logger,
  ) {}

  get faults(): AgentFault[] {
    return [...this.#failed].map(([content, { reason }]) => ({
      vni: noNetwork,
      code: 'save_failed',
      message: `the agent cannot save ${content}, and continues without it: free space on its disk (${reason})`,
    }));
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
      if (before === undefined) this.logger.error({ content, reason }, 'failed to save a file');
      const cancel = this.time.after(retryMs, () => this.save(content, write));
      this.#failed.set(content, { reason, cancel });
    }
  }
}
