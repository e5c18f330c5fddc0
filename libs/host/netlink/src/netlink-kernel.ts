// The Linux kernel behind the `Kernel` port. The work happens in a worker thread, which starts with the first call, and again with the next
// call if it has died. Calls may overlap: long ones pause for the others.

import { existsSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import type {
  Change,
  Connections,
  ConnectionScope,
  FastCount,
  FlowReader,
  FlowReading,
  FlowRequest,
  Kernel,
  KernelFault,
  KernelObject,
  Opening,
  Peer,
  ReadRequest,
} from '@skein/kernel';
import type { FastPathSettings } from './fast-path/fast-path';
import { NamespaceFiles, type KernelSettings } from './namespace-files';

/** Lists of changes and results travel as JSON. */
export type Call =
  | { readonly verb: 'read'; readonly request: ReadRequest }
  | { readonly verb: 'peers' | 'forget'; readonly netns: string }
  | { readonly verb: 'apply'; readonly changes: string; readonly privateKeys: PrivateKeys }
  | { readonly verb: 'flows'; readonly request: FlowRequest }
  | { readonly verb: 'end'; readonly scope: ConnectionScope }
  | { readonly verb: 'track'; readonly scope: ConnectionScope; readonly subnets: readonly string[] }
  | { readonly verb: 'useFastPath'; readonly settings: FastPathSettings }
  | { readonly verb: 'fastCounts' }
  | { readonly verb: 'close' };

export interface WorkerSettings extends KernelSettings {
  readonly fastPath?: FastPathSettings;
}

/** By public key. */
export type PrivateKeys = ReadonlyMap<string, string | undefined>;

export interface NetlinkSettings extends KernelSettings {
  /** For WireGuard devices. Both keys are in base64. */
  readonly privateKeyOf?: (publicKey: string) => string | undefined;
}

/** Answers the `openings` of the call with this id: for each, whether it is refused. */
export interface Judged {
  readonly id: number;
  readonly verdicts: readonly boolean[];
}

export interface Answer {
  readonly id: number;
  /** The call goes on when these have been judged. */
  readonly openings?: string;
  readonly result?: string;
  readonly error?: string;
}

export class NetlinkKernel implements Kernel, FlowReader {
  readonly connections: Connections = {
    endRefused: (scope, refusedAmong) => this.#call({ verb: 'end', scope }, refusedAmong),
    forgetOutbound: (netns, staleAmong) => this.#call({ verb: 'forget', netns }, staleAmong),
    track: (scope, subnets) => this.#call({ verb: 'track', scope, subnets }),
  };
  #settings: WorkerSettings;
  readonly #files: NamespaceFiles;
  readonly #privateKeyOf: NetlinkSettings['privateKeyOf'];
  readonly #waiting = new Map<number, (answer: Answer) => void>();
  #worker: Worker | undefined;
  #lastId = 0;
  #isClosed = false;

  constructor({ netnsDir, netnsPrefix, privateKeyOf }: NetlinkSettings) {
    this.#privateKeyOf = privateKeyOf;
    this.#settings = { netnsDir, netnsPrefix };
    this.#files = new NamespaceFiles(this.#settings);
  }

  /** Path of a network's namespace, which need not exist. */
  pathOf(netns: string): string {
    return this.#files.pathOf(netns);
  }

  async namespaces(): Promise<string[]> {
    return this.#files.names();
  }

  read(request: ReadRequest): Promise<KernelObject[]> {
    return this.#call({ verb: 'read', request });
  }

  peers(netns: string): Promise<Peer[]> {
    return this.#call({ verb: 'peers', netns });
  }

  readFlows(request: FlowRequest): Promise<FlowReading> {
    return this.#call({ verb: 'flows', request });
  }

  /** Rejects with the reason if the host can have no fast path. */
  async useFastPath(settings: FastPathSettings): Promise<void> {
    await this.#call({ verb: 'useFastPath', settings });
    this.#settings = { ...this.#settings, fastPath: settings };
  }

  fastCounts(): Promise<FastCount[]> {
    return this.#call({ verb: 'fastCounts' });
  }

  async apply(changes: readonly Change[]): Promise<KernelFault[]> {
    if (changes.length === 0) return [];
    try {
      const privateKeys = new Map<string, string | undefined>();
      for (const { object } of changes) {
        if (object.kind !== 'link' || object.type !== 'wireguard') continue;
        privateKeys.set(object.publicKey, this.#privateKeyOf?.(object.publicKey));
      }
      return await this.#call({ verb: 'apply', changes: JSON.stringify(changes), privateKeys });
    } catch (thrown) {
      const { message } = thrown as Error;
      return changes.map((_, at) => ({ at, code: 'program_failed', message }));
    }
  }

  /** Ends the thread. Calls that have not finished fail, and so do later ones. */
  async close(): Promise<void> {
    // The thread does not answer this call: it fails when the thread has ended.
    const ended = this.#worker && this.#call({ verb: 'close' }).catch(() => undefined);
    this.#isClosed = true;
    await ended;
  }

  #call<T>(call: Call, refusedAmong?: Parameters<Connections['endRefused']>[1]): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) throw new Error('The kernel adapter is closed');
      const worker = (this.#worker ??= this.#start());
      const id = (this.#lastId += 1);
      worker.postMessage({ id, call });
      worker.ref();
      this.#waiting.set(id, ({ openings, result, error }) => {
        if (openings !== undefined) {
          const asked = JSON.parse(openings) as Opening[];
          const refused = new Set(refusedAmong?.(asked));
          const verdicts = asked.map((opening) => refused.has(opening));
          return worker.postMessage({ id, verdicts } satisfies Judged);
        }
        this.#waiting.delete(id);
        // An idle thread does not keep the process running.
        if (this.#waiting.size === 0) worker.unref();
        if (result !== undefined) resolve(JSON.parse(result) as T);
        else reject(new Error(error));
      });
    });
  }

  #start(): Worker {
    const worker = new Worker(workerUrl('netlink-worker'), {
      workerData: this.#settings,
      // Its garbage is short-lived, and the default would grow to 48 MB.
      resourceLimits: { maxYoungGenerationSizeMb: 3 },
    });
    let error = 'The netlink thread has ended';
    worker.on('message', (answer: Answer) => this.#waiting.get(answer.id)?.(answer));
    worker.on(
      'error',
      (thrown: Error) => (error = `The netlink thread has failed: ${thrown.message}`),
    );
    worker.on('exit', () => {
      this.#worker = undefined;
      for (const [id, settle] of this.#waiting) settle({ id, error });
    });
    return worker;
  }
}

/** The build puts a worker beside the app, or one folder above the chunk with this code. */
export function workerUrl(name: string): URL {
  const beside = new URL(`./${name}.js`, import.meta.url);
  return existsSync(beside) ? beside : new URL(`../${name}.js`, import.meta.url);
}
