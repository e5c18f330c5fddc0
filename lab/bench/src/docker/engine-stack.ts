// A whole Skein cluster with a Docker engine on each host, for benchmarks.

import { SkeinError } from '@skein/contracts';
import { DockerClient, imageName, importImage, lackingForEngines } from '@skein/docker-engines';
import { Places } from '@skein/harness';
import { enginePaths } from '@skein/local-cluster';
import { BenchStack, type BenchStackOptions } from '../stack/bench-stack';

export const engineHosts = ['h1', 'h2', 'h3'] as const;
export type EngineHost = (typeof engineHosts)[number];

export class EngineStack {
  private constructor(
    readonly stack: BenchStack,
    readonly places: Places,
    readonly engines: Readonly<Record<EngineHost, DockerClient>>,
  ) {}

  /** Throws `unavailable` with the reason if this machine can't run Docker engines. */
  static async start(
    options: Omit<BenchStackOptions, 'hosts' | 'engines'>,
    signal: AbortSignal,
  ): Promise<EngineStack> {
    const { home, path } = options;
    const lacking = lackingForEngines(path);
    if (lacking !== null) throw new SkeinError('unavailable', `no Docker engines here: ${lacking}`);
    const parts = { ...options, hosts: engineHosts.length, engines: true };
    const stack = await BenchStack.start(parts, signal);
    const { dataDir } = stack.cluster.record;
    const client = (host: EngineHost) => new DockerClient(enginePaths(dataDir, host).socket, path);
    const engines = { h1: client('h1'), h2: client('h2'), h3: client('h3') };
    try {
      await importImage(Object.values(engines), path);
    } catch (error) {
      await stack.stop();
      throw error;
    }
    return new EngineStack(stack, new Places(stack.cluster, { home, path }), engines);
  }

  /** Starts an idle container, without a network or on the given one. Returns its pid in the cluster's namespace. */
  async container(
    host: EngineHost,
    name: string,
    ...networking: readonly string[]
  ): Promise<number> {
    const engine = this.engines[host];
    const args = networking.length === 0 ? ['--network', 'none'] : networking;
    await engine.run('run', '-d', '--init', '--name', name, ...args, imageName, 'sleep', '86400');
    return Number(await engine.run('inspect', '-f', '{{.State.Pid}}', name));
  }

  stop(): Promise<void> {
    return this.stack.stop();
  }
}
