// Remembers the last error of each task that concerns one runtime, to log it only once.

import { EngineNotRunning } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { titleOf, type RuntimeName } from './runtime';

/** A rootless user can make an error as long as an answer. */
const maxErrorLength = 1_000;

export class TaskErrors {
  readonly #errors = new Map<string, string>();
  #isStopped = false;

  constructor(
    readonly runtime: RuntimeName,
    private readonly logger: Logger,
  ) {}

  get isEmpty(): boolean {
    return this.#errors.size === 0;
  }

  errorOf(task: string): string | undefined {
    return this.#errors.get(task);
  }

  /** Runs the work of a task, and notes its outcome. Never rejects. */
  attempt(task: string, work: () => Promise<unknown>): Promise<void> {
    return work().then(
      () => this.succeeded(task),
      (thrown: unknown) => this.failed(task, thrown),
    );
  }

  succeeded(task: string): void {
    this.#errors.delete(task);
  }

  failed(task: string, thrown: unknown): void {
    if (this.#isStopped) return;
    const title = titleOf[this.runtime];
    const message = thrown instanceof Error ? thrown.message : String(thrown);
    const fault = message.slice(0, maxErrorLength);
    // A host need not run the runtime, and a network is replaced only when it has no containers.
    const isAbsent =
      thrown instanceof EngineNotRunning || /connect E(NOENT|CONNREFUSED)/.test(fault);
    const isExpected = isAbsent || fault.includes('active endpoints');
    if (!isExpected) this.logger.failed(`synchronize with ${title}`, { fault }, 'debug');
    if (this.#errors.get(task) === fault) return;
    this.#errors.set(task, fault);
    this.logger.warn({ about: task, fault }, `${title} is not synchronized`);
  }

  /** The requests that a stop interrupts are no errors. */
  stop(): void {
    this.#isStopped = true;
  }
}
