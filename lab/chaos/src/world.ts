// The cluster under test: managers, two replicas of each service, and hosts with real agents. Each process can be cut off from the network.
// It runs in private namespaces that disappear with it.

import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { Rest } from '@skein/harness';
import {
  commandInWorld,
  findProgram,
  LocalCluster,
  memberProcess,
  placesOf,
  type RunResult,
} from '@skein/local-cluster';
import { hostIds, managerIds, replicas } from './plan';

export interface WorldOptions {
  readonly home: string;
  readonly path: string;
  /** `etcd`: three members of etcd take the place of the managers. */
  readonly store?: 'etcd' | undefined;
  /** Default: that of plan.ts. */
  readonly size?: { hosts: number; managers: number; replicas: number; apart: boolean } | undefined;
  readonly progress: (step: string) => void;
  readonly signal: AbortSignal;
}

export class World {
  readonly rest: Rest;

  private constructor(
    readonly cluster: LocalCluster,
    private readonly options: WorldOptions,
  ) {
    this.rest = new Rest(cluster.url, cluster.token, options.signal);
  }

  static async start(options: WorldOptions): Promise<World> {
    const { home, path, store, progress, signal } = options;
    const cluster = await LocalCluster.startPassing({
      home,
      path,
      hosts: hostIds.length,
      managers: managerIds.length,
      replicas,
      apart: true,
      ...options.size,
      store,
      progress,
      signal,
    });
    return new World(cluster, options);
  }

  get dataDir(): string {
    return this.cluster.record.dataDir;
  }

  /** The process of a manager, or of the member of etcd in its place. */
  memberProcess(id: string): string {
    return memberProcess(this.options, id);
  }

  /** The port of the underlay's bridge that connects a process of the control plane. Undefined for other processes. */
  portOf(process: string): string | undefined {
    const places = placesOf({
      apart: true,
      managers: managerIds,
      replicas,
      store: this.options.store,
    });
    return places.find((place) => place.process === process)?.port;
  }

  stop(): Promise<void> {
    return this.cluster.stop();
  }

  kill(process: string): Promise<unknown> {
    return this.cluster.control.call('kill', { process });
  }

  start(process: string): Promise<unknown> {
    return this.cluster.control.call('start', { process });
  }

  signal(process: string, signal: 'SIGSTOP' | 'SIGCONT'): Promise<unknown> {
    return this.cluster.control.call('signal', { process, signal });
  }

  /** Runs a program in the cluster's own network namespace, or in another one. */
  run(argv: string[], netns?: string): Promise<RunResult> {
    const place = netns === undefined ? { world: true as const } : { netns };
    return this.cluster.control.call('run', { ...place, argv });
  }

  /** Like `run`, but returns the output, and throws if the program fails. */
  async output(argv: string[], netns?: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(argv, netns);
    if (code !== 0) throw new Error(`${argv.slice(0, 3).join(' ')}: ${stderr.trim() || code}`);
    return stdout;
  }

  /** Starts a hidden command of the CLI in the cluster's namespaces, with pipes for its input and output. It ends with the cluster. */
  inside(command: string): ChildProcess {
    const { home, path } = this.options;
    const find = (program: 'nsenter' | 'unshare' | 'mount') => findProgram(program, home, path);
    const programs = { nsenter: find('nsenter'), unshare: find('unshare'), mount: find('mount') };
    const cli = [process.execPath, '--no-warnings', join(home, 'dist', 'cli.js'), command];
    const [program = '', ...args] = commandInWorld(
      this.cluster.record,
      programs,
      { world: true },
      cli,
    );
    return spawn(program, args, { cwd: home, stdio: ['pipe', 'pipe', 'inherit'] });
  }
}
