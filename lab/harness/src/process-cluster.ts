// Named processes on loopback, with a folder for their data and logs: NATS, Skein's services or
// other programs. They don't change the kernel. `stop` removes everything.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '@skein/free-port';
import { findProgram, type ProcessSpec, ServiceProcess } from '@skein/local-cluster';
import { Messenger } from '@skein/messaging';
import { eventually } from '@skein/waiting';
import { builtProgram, defaultHome, inherited } from './built-program';
import { saveLogs } from './save-logs';

export type Environment = Readonly<Record<string, string>>;

interface Started {
  readonly process: ServiceProcess;
  /** The size of its log before this start. */
  readonly logOffset: number;
  endReason?: string;
}

interface NatsOptions {
  /** The text of its configuration file. */
  readonly config?: string;
  readonly address?: string;
}

const natsListens = 'Listening for client connections';

export class ProcessCluster {
  natsUrl = '';
  readonly #started = new Map<string, Started>();
  readonly #closers: (() => unknown)[] = [];
  #stopped: Promise<void> | undefined;

  constructor(readonly folder: string = mkdtempSync(join(tmpdir(), 'skein-processes-'))) {
    mkdirSync(join(folder, 'logs'), { recursive: true });
  }

  /** Runs the steps of a start, and stops the cluster if they fail. */
  async setUp(steps: (cluster: this) => Promise<unknown>): Promise<this> {
    try {
      await steps(this);
      return this;
    } catch (thrown) {
      await this.stop();
      throw thrown;
    }
  }

  /** `close` runs before the processes are killed, and before those that were added earlier. */
  beforeStop(close: () => unknown): void {
    this.#closers.unshift(close);
  }

  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }

  async #stop(): Promise<void> {
    try {
      for (const close of this.#closers) await close();
    } finally {
      await Promise.all(this.names.map((name) => this.kill(name)));
      saveLogs(this.folder);
      rmSync(this.folder, { recursive: true, force: true });
    }
  }

  /** Starts a process. Resolves at once, or when it is ready if it `saysReady`. */
  async launch(spec: ProcessSpec): Promise<void> {
    if (this.#stopped !== undefined) throw new Error('the cluster has stopped');
    if (this.isRunning(spec.name)) throw new Error(`${spec.name} is already running`);
    const logDir = join(this.folder, 'logs');
    const onExit = (_: string, reason: string): void => void (started.endReason = reason);
    const started: Started = {
      process: new ServiceProcess(spec, { logDir, nsenter: '', httpFd: 0, onExit }),
      logOffset: statSync(this.#logFile(spec.name), { throwIfNoEntry: false })?.size ?? 0,
    };
    this.#started.set(spec.name, started);
    started.process.start();
    await started.process.ready();
  }

  /** Starts a process again with the same command. Kills it first if it runs. */
  async restart(name: string): Promise<void> {
    await this.kill(name);
    await this.launch(this.#find(name).process.spec);
  }

  async startNats({ config = '', address = '127.0.0.1' }: NatsOptions = {}): Promise<void> {
    const file = join(this.folder, 'nats.conf');
    writeFileSync(file, config);
    const port = String(await freePort());
    this.natsUrl = `nats://${address}:${port}`;
    const program = findProgram('nats-server', defaultHome, inherited.PATH);
    const command = [program, '-c', file, '-a', address, '-p', port];
    await this.launch({ name: 'nats', command, env: {}, saysReady: false });
    await this.logged('nats', natsListens);
  }

  async restartNats(): Promise<void> {
    await this.restart('nats');
    await this.logged('nats', natsListens);
  }

  /** Starts a replica of one of Skein's apps. `wrapper` is put before its command. */
  service(
    app: string,
    name: string,
    settings: Environment = {},
    wrapper: readonly string[] = [],
  ): Promise<void> {
    const env = {
      SKEIN_NATS_URL: this.natsUrl,
      SKEIN_REPLICA_ID: name,
      SKEIN_DATA_DIR: this.dataDir(name),
      SKEIN_EXIT_WITH_PARENT: '1',
      SKEIN_CHECK_REPLIES: '1',
      ...settings,
    };
    const command = [...wrapper, process.execPath, builtProgram(app)];
    return this.launch({ name, command, env, saysReady: true });
  }

  /** The connection ends with the cluster. */
  async connect(
    options: Partial<Parameters<typeof Messenger.connect>[0]> = {},
  ): Promise<Messenger> {
    const messenger = await Messenger.connect({
      servers: [this.natsUrl],
      name: 'test',
      ...options,
    });
    this.beforeStop(() => messenger.drain());
    return messenger;
  }

  /** All processes in the order of their first start, also those that have ended. */
  get names(): string[] {
    return [...this.#started.keys()];
  }

  get pids(): number[] {
    return this.names.filter((name) => this.isRunning(name)).map((name) => this.pid(name));
  }

  dataDir(name: string): string {
    return join(this.folder, name);
  }

  isRunning(name: string): boolean {
    return this.#started.get(name)?.process.running ?? false;
  }

  /** Throws with the last output if the process has ended. */
  pid(name: string): number {
    const { process, endReason } = this.#find(name);
    if (process.pid !== null) return process.pid;
    throw new Error(`${name} has ended (${endReason})\n${this.output(name).slice(-4_000)}`);
  }

  /** The output of a process since its last start. */
  output(name: string): string {
    return readFileSync(this.#logFile(name)).toString('utf8', this.#find(name).logOffset);
  }

  /** Waits until the output has this text. Throws if the process ends without it. */
  async logged(name: string, text: string): Promise<void> {
    const hasText = (): boolean => this.output(name).includes(text);
    await eventually(() => !this.isRunning(name) || hasText(), 60_000);
    if (!hasText()) throw new Error(`${name} has ended without '${text}'\n${this.output(name)}`);
  }

  /** Waits for the end of a process. Returns its reason, such as `exit code 1` or `SIGKILL`. */
  ended(name: string, limitMs?: number): Promise<string> {
    return eventually(() => this.#find(name).endReason ?? false, limitMs);
  }

  signal(name: string, signal: NodeJS.Signals): void {
    if (this.isRunning(name)) process.kill(this.pid(name), signal);
  }

  /** Stops a process like a service manager, and returns the reason of its end. */
  terminate(name: string): Promise<string> {
    this.signal(name, 'SIGTERM');
    return this.ended(name, 15_000);
  }

  async kill(name: string): Promise<void> {
    await this.#started.get(name)?.process.kill();
  }

  #logFile(name: string): string {
    return join(this.folder, 'logs', `${name}.log`);
  }

  #find(name: string): Started {
    const started = this.#started.get(name);
    if (started === undefined) throw new Error(`${name} was never started`);
    return started;
  }
}

/** Starts a cluster that has only a NATS server so far. */
export function startNatsServer(options?: NatsOptions): Promise<ProcessCluster> {
  return new ProcessCluster().setUp((cluster) => cluster.startNats(options));
}
