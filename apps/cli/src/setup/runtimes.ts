// Connects the container runtimes of this machine to its agent. None is restarted, and none of their settings change.

import { existsSync, globSync } from 'node:fs';
import { basename, join } from 'node:path';
import { podmanSetupName, type PodmanSetup } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { dockerSocket, putFile, stateDir, systemctl } from '@skein/install';
import { homeFolder, readOwnFile } from '@skein/machine';
import { textOf } from '@skein/problems';
import * as z from 'zod';
import { askEngine, isSnap } from '../client/engine';
import { ensureSwarmPlugin } from '../docker/docker-swarm';
import { hasProgram, outputOf } from '../machine/programs';
import type { Steps } from '../output/steps';

const infoSchema = z.object({
  ServerVersion: z.string(),
  DockerRootDir: z.string().optional(),
  Swarm: z.object({ LocalNodeState: z.string(), NodeAddr: z.string() }).partial().nullish(),
});

export interface Docker {
  readonly version: string;
  readonly rootDir: string | undefined;
  /** Present on a node of a swarm. */
  readonly swarmAddress: string | undefined;
}

/** Undefined if no engine runs. */
export async function findDocker(): Promise<Docker | undefined> {
  const answer = await askEngine(dockerSocket, 'GET', '/info').catch(() => undefined);
  const { data } = infoSchema.safeParse(answer?.body);
  if (data === undefined) return undefined;
  const { LocalNodeState: state, NodeAddr: address = '' } = data.Swarm ?? {};
  return {
    version: data.ServerVersion,
    rootDir: data.DockerRootDir,
    swarmAddress: state === 'active' ? address : undefined,
  };
}

/** Returns the names of the connected runtimes. A runtime that can't be connected is a warning, since the host works without it. */
export async function connectRuntimes(steps: Steps, docker: Docker | undefined): Promise<string[]> {
  const found: string[] = [];
  const connect = async (name: string, work: () => Promise<string> | string): Promise<void> => {
    try {
      steps.done(`${name}: ${await steps.out.progress(name, Promise.resolve().then(work))}`);
      found.push(name);
    } catch (thrown) {
      steps.warn(`${name} cannot use the networks yet: ${SkeinError.from(thrown).message}`);
    }
  };
  const hasDocker = docker !== undefined || (await hasProgram('dockerd'));
  // Docker finds the agent's socket by itself.
  if (hasDocker) await connect('Docker', () => 'docker run --network NAME …');
  if (isSnap(docker?.rootDir)) steps.warn(textOf('runtime_not_connected.snap', {}));
  if (docker?.swarmAddress !== undefined) {
    await connect('Docker Swarm', async () => {
      await ensureSwarmPlugin(dockerSocket);
      return 'docker service create --network NAME_swarm …';
    });
  }
  if (await hasProgram('podman')) await connect('Podman', connectPodman);
  // Docker installs containerd for its own use.
  if ((await hasProgram('nerdctl')) || (!hasDocker && (await hasProgram('containerd')))) {
    await connect('containerd', () => {
      installPlugin(cniFolders());
      return 'for each network, skein cni install --network NAME';
    });
  }
  if (found.length === 0 && !hasDocker) {
    steps.done('No container runtime found. Docker works as soon as it is installed.');
  }
  return found;
}

export const netavarkFolder = '/usr/local/libexec/netavark';
/** Debian's runtimes look for plugins in /usr/lib/cni. */
const cniFolders = (): string[] => ['/opt/cni/bin', ...['/usr/lib/cni'].filter(existsSync)];

async function connectPodman(): Promise<string> {
  // The agent reads the health of containers there.
  await systemctl('enable', '--now', 'podman.socket').catch(() => undefined);
  const backend = await outputOf('podman', 'info', '--format', '{{.Host.NetworkBackend}}');
  const isCni = backend?.trim() !== 'netavark';
  installPlugin(isCni ? cniFolders() : [netavarkFolder]);
  const setup: PodmanSetup = isCni
    ? { backend: 'cni', folder: configuredFolder() ?? '/etc/cni/net.d' }
    : { backend: 'netavark', folder: configuredFolder() ?? '/etc/containers/networks' };
  // From now on, the agent gives Podman the networks.
  putFile(stateDir, { path: podmanSetupName, mode: 0o600, text: `${JSON.stringify(setup)}\n` });
  return 'podman run --network NAME …';
}

/** Podman does not report where it keeps its networks, so its configuration files are read. The last one that sets the folder wins. */
function configuredFolder(): string | undefined {
  const roots = ['/usr/share/containers', '/etc/containers'];
  const dropIns = roots
    .flatMap((root) => globSync(`${root}/containers{,.rootful}.conf.d/*.conf`))
    .toSorted((one, other) => basename(one).localeCompare(basename(other), 'en'));
  return [...roots.map((root) => join(root, 'containers.conf')), ...dropIns]
    .filter(existsSync)
    .flatMap(
      (path) => /^\s*network_config_dir\s*=\s*["'](.+?)["']/m.exec(readOwnFile(path))?.[1] ?? [],
    )
    .at(-1);
}

export function installPlugin(folders: readonly string[]): void {
  const text = readOwnFile(join(homeFolder(), 'deploy/cni/skein'));
  for (const folder of folders) putFile('/', { path: join(folder, 'skein'), mode: 0o755, text });
}
