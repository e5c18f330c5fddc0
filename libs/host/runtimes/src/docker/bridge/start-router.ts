// The agent's side of start-worker.ts. That thread exists only while containers start.

import { Worker } from 'node:worker_threads';
import type { MappedAddress } from '@skein/kernel';
import type { Logger } from '@skein/messaging';
import { workerUrl, type Exit } from '@skein/netlink';
import type { SandboxOnBridge } from './bridge-links';

export type StartingSandbox = SandboxOnBridge & { readonly exits: readonly Exit[] };

/** The thread sends this when it has routed a sandbox, and null when it has taken a list. */
export interface Routed {
  readonly key: string;
  readonly mapped: readonly MappedAddress[];
}

interface Thread {
  readonly worker: Worker;
  /** Each is called when the thread has taken a list, in their order. */
  readonly waiting: (() => void)[];
}

/** Starts often come in groups, and the thread needs about 0.1 s to start. */
const idleMs = 30_000;
const restartMs = 100;

export class StartRouter {
  onRouted: (routed: Routed) => void = () => undefined;
  #thread: Thread | undefined;
  #sandboxes: readonly StartingSandbox[] = [];
  #taken = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly dockerSocket: string | undefined,
    private readonly logger: Pick<Logger, 'warn'>,
  ) {}

  /** Takes all sandboxes that are starting. Resolves when the thread has them, or has ended. */
  follow(sandboxes: readonly StartingSandbox[]): Promise<void> {
    if (JSON.stringify(sandboxes) === JSON.stringify(this.#sandboxes)) return this.#taken;
    this.#sandboxes = sandboxes;
    return this.#send();
  }

  #send(): Promise<void> {
    const sandboxes = this.#sandboxes;
    clearTimeout(this.#timer);
    if (sandboxes.length === 0) this.#timer = setTimeout(() => this.stop(), idleMs).unref();
    const { worker, waiting } = (this.#thread ??= this.#start());
    worker.postMessage(sandboxes);
    return (this.#taken = new Promise((resolve) => waiting.push(resolve)));
  }

  /** The thread closes its sockets itself, since they would outlive it. */
  stop(): void {
    clearTimeout(this.#timer);
    this.#thread?.worker.postMessage(null);
    this.#thread = undefined;
  }

  #start(): Thread {
    const worker = new Worker(workerUrl('start-worker'), {
      workerData: this.dockerSocket,
      resourceLimits: { maxYoungGenerationSizeMb: 3 },
    });
    const thread: Thread = { worker, waiting: [] };
    worker.on('message', (routed: Routed | null) =>
      routed === null ? thread.waiting.shift()?.() : this.onRouted(routed),
    );
    worker.on('error', (thrown) =>
      this.logger.warn({ fault: String(thrown) }, 'the thread for starting containers has failed'),
    );
    worker.on('exit', () => {
      for (const resolve of thread.waiting.splice(0)) resolve();
      if (this.#thread !== thread) return;
      this.#thread = undefined;
      if (this.#sandboxes.length > 0)
        this.#timer = setTimeout(() => void this.#send(), restartMs).unref();
    });
    worker.unref();
    return thread;
  }
}
