// The agent's side of start-worker.ts. That thread exists only while containers start.

import { Worker } from 'node:worker_threads';
import type { Logger } from '@skein/messaging';
import { workerUrl, type Exit } from '@skein/netlink';

export interface StartingSandbox {
  /** Docker's path of the sandbox, and the one that the container was reported with. */
  readonly key: string;
  readonly path: string | undefined;
  readonly exits: readonly Exit[];
}

interface Thread {
  readonly worker: Worker;
  /** Each is called when the thread has taken a list, in their order. */
  readonly waiting: (() => void)[];
}

/** Starts often come in groups, and the thread needs about 0.1 s to start. */
const idleMs = 30_000;

export class StartRouter {
  #thread: Thread | undefined;
  #sent = '[]';
  #taken = Promise.resolve();
  #idleTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly dockerSocket: string | undefined,
    private readonly logger: Pick<Logger, 'warn'>,
  ) {}

  /** Takes all sandboxes that are starting. Resolves when the thread has them, or has ended. */
  follow(sandboxes: readonly StartingSandbox[]): Promise<void> {
    const text = JSON.stringify(sandboxes);
    if (text === this.#sent) return this.#taken;
    this.#sent = text;
    clearTimeout(this.#idleTimer);
    if (sandboxes.length === 0) this.#idleTimer = setTimeout(() => this.stop(), idleMs).unref();
    const { worker, waiting } = (this.#thread ??= this.#start());
    worker.postMessage(sandboxes);
    return (this.#taken = new Promise((resolve) => waiting.push(resolve)));
  }

  /** The thread closes its sockets itself, since they would outlive it. */
  stop(): void {
    clearTimeout(this.#idleTimer);
    this.#thread?.worker.postMessage(null);
    this.#thread = undefined;
  }

  #start(): Thread {
    const worker = new Worker(workerUrl('start-worker'), {
      workerData: this.dockerSocket,
      resourceLimits: { maxYoungGenerationSizeMb: 3 },
    });
    const thread: Thread = { worker, waiting: [] };
    worker.on('message', () => thread.waiting.shift()?.());
    worker.on('error', (thrown) =>
      this.logger.warn({ fault: String(thrown) }, 'the thread for starting containers has failed'),
    );
    worker.on('exit', () => {
      if (this.#thread === thread) this.#thread = undefined;
      for (const resolve of thread.waiting.splice(0)) resolve();
    });
    worker.unref();
    return thread;
  }
}
