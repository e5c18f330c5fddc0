// `bench runtimes`: measures how long a container takes to start on a Skein network, and on the runtime's own bridge in the same round.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SkeinError } from '@skein/contracts';
import {
  Containerd,
  imageName,
  lackingForCni,
  Podman,
  type CniHost,
  type ProgramAnswer,
} from '@skein/docker-engines';
import { DockerStack } from '@skein/harness';
import { cgroupParentOf, identityDir } from '@skein/local-cluster';
import { resolverAddress } from '@skein/names';
import { interruptible, machineOf, type BenchRun } from '../bench-run';
import { localBridge, outboundOverlay, skeinOverlay } from '../docker/overlay';
import { rowsOf, type FigureRow, type Measure, type Sample } from '../figure';
import type { Machine } from '../machine';
import { ofPairs } from '../ratio';
import { stackOptions } from '../stack/bench-stack';

export const runtimeGroups = ['docker', 'podman', 'containerd'];

export interface RuntimesOptions extends BenchRun {
  readonly rounds: number;
  /** Default: all runtimes. */
  readonly only?: readonly string[] | undefined;
}

export interface RuntimesReport {
  readonly what: 'runtimes';
  readonly machine: Machine;
  readonly rounds: number;
  readonly rows: readonly FigureRow[];
  /** Why a runtime was not measured, by its name. */
  readonly lacking: Readonly<Record<string, string>>;
  readonly missed: number;
}

interface Runtime {
  readonly name: string;
  /** The runtime's own bridge. */
  readonly ownNetwork: string;
  /** Default: a network without options. */
  readonly skeinNetwork?: string;
  start(name: string, network: string): Promise<void>;
  remove(name: string): Promise<void>;
}

const measures: readonly Measure[] = [
  { name: 'start', unit: 'ms', goal: { of: 'ratio', atMost: 1.1 } },
];

export async function benchRuntimes(options: RuntimesOptions): Promise<RuntimesReport> {
  const { home, path, rounds, only = runtimeGroups, progress } = options;
  return interruptible<RuntimesReport>(async (signal) => {
    const machine = machineOf(options);
    const stack = await DockerStack.start(path, stackOptions({ home, path, progress }, signal));
    const folder = mkdtempSync(join(tmpdir(), 'skein-runtimes-'));
    let podman: Podman | undefined;
    try {
      const { network } = await skeinOverlay(stack);
      const runtimes = only.includes('docker') ? await dockerRuntimes(stack) : [];
      const lacking: Record<string, string> = {};
      const lacksCni = lackingForCni(path);
      if (lacksCni !== null) Object.assign(lacking, { Podman: lacksCni, containerd: lacksCni });
      else {
        const host = await cniHost(stack, folder, path);
        podman = new Podman(host);
        const containerd = new Containerd(host, resolverAddress);
        for (const { installOptions } of [podman, containerd]) {
          installPlugin(stack, options, ['--network', network, ...installOptions]);
        }
        await done(containerd.startDaemon());
        if (only.includes('podman')) runtimes.push(podmanRuntime(podman));
        if (only.includes('containerd')) runtimes.push(containerdRuntime(containerd));
      }
      const rows: FigureRow[] = [];
      for (const runtime of runtimes) {
        progress(`${runtime.name}: ${rounds} rounds`);
        rows.push(...(await measured(runtime, network, rounds, signal)));
      }
      return {
        what: 'runtimes',
        machine,
        rounds,
        rows,
        lacking,
        missed: rows.filter(({ met }) => met === false).length,
      };
    } finally {
      await podman?.removeAll();
      await stack.stop();
      rmSync(folder, { recursive: true, force: true });
    }
  });
}

async function measured(
  runtime: Runtime,
  network: string,
  rounds: number,
  signal: AbortSignal,
): Promise<FigureRow[]> {
  const samples: { skein: Sample[]; peer: Sample[] } = { skein: [], peer: [] };
  // The first start of each prepares the host, for example its bridge.
  for (let round = 0; round <= rounds; round += 1) {
    signal.throwIfAborted();
    for (const [side, on] of [
      ['skein', runtime.skeinNetwork ?? network],
      ['peer', runtime.ownNetwork],
    ] as const) {
      const name = `${side}-${round}`;
      const startedAt = performance.now();
      await runtime.start(name, on);
      const start = performance.now() - startedAt;
      await runtime.remove(name);
      if (round > 0) samples[side].push({ start });
    }
  }
  const head = { figure: runtime.name, title: `${runtime.name}, start of a container` };
  return rowsOf(head, measures, samples, ofPairs);
}

/**
 * On every network but its default bridge, Docker starts a resolver for the container. So a bridge of `docker network create`, which has
 * names like a Skein network, is compared too, with an outbound network.
 */
async function dockerRuntimes(stack: DockerStack): Promise<Runtime[]> {
  const docker = stack.engines.h1;
  const command = ['--init', imageName, 'sleep', '86400'];
  const runtime: Runtime = {
    name: 'Docker',
    ownNetwork: 'bridge',
    start: async (name, network) => {
      await docker.run('run', '-d', '--name', name, '--network', network, ...command);
    },
    remove: async (name) => {
      await docker.run('rm', '-f', name);
    },
  };
  const { network: ownNetwork } = await localBridge(stack);
  const { network: skeinNetwork } = await outboundOverlay(stack);
  return [runtime, { ...runtime, name: 'Docker (user-defined bridge)', ownNetwork, skeinNetwork }];
}

function podmanRuntime(podman: Podman): Runtime {
  return {
    name: 'Podman',
    ownNetwork: 'podman',
    start: (name, network) => done(podman.start(name, ['--network', network])),
    remove: (name) => done(podman.run('rm', '--force', '--time', '0', name)),
  };
}

/** containerd has no network of its own, so the standard bridge plugin is compared. */
function containerdRuntime(containerd: Containerd): Runtime {
  const ipam = { type: 'host-local', subnet: '10.254.0.0/16', routes: [{ dst: '0.0.0.0/0' }] };
  const bridge = { type: 'bridge', bridge: 'cni0', isGateway: true, ipMasq: true, ipam };
  const ownNetwork = 'containerd-net';
  return {
    name: 'containerd',
    ownNetwork,
    start: (name, network) => {
      containerd.configure(network, [
        network === ownNetwork ? bridge : containerd.installed(network),
      ]);
      return done(containerd.start(name));
    },
    remove: (name) => done(containerd.remove(name)),
  };
}

async function done(running: Promise<ProgramAnswer>): Promise<void> {
  const { code, stderr } = await running;
  if (code !== 0) throw new SkeinError('internal', `The runtime ended with ${code}: ${stderr}`);
}

async function cniHost({ stack }: DockerStack, folder: string, path: string): Promise<CniHost> {
  const cluster = (await stack.ask('GET', '/v1/cluster')) as { clusterId: string };
  return {
    folder,
    path,
    cgroupParent: cgroupParentOf(cluster),
    run: (argv) => stack.cluster.control.call('run', { netns: 'host-h1', argv }),
  };
}

function installPlugin(
  { stack }: DockerStack,
  { home, path }: RuntimesOptions,
  options: readonly string[],
): void {
  const calls = join(identityDir(stack.cluster.record.dataDir, 'h1'), 'cni');
  const command = [join(home, 'dist/cli.js'), 'cni', 'install', '--calls', calls, ...options];
  execFileSync(process.execPath, command, { env: { PATH: path, SKEIN_HOME: home } });
}
