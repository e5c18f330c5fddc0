// The folder in which Podman keeps a file for each of its networks. Podman reads it again when it has changed. The files are written
// directly, because Podman with CNI can't create a network of a plugin, and Podman's API waits while a container waits for this agent.

import { createHash } from 'node:crypto';
import { existsSync, readdirSync, rmSync, watch, type FSWatcher } from 'node:fs';
import { join } from 'node:path';
import { cniConfigurationOf, tryOr } from '@skein/basics';
import { podmanSetupName, podmanSetupSchema, type PodmanSetup } from '@skein/contracts';
import { ensureFolder, readOwnFile, replaceFile } from '@skein/machine';
import type { PodmanBridge } from '@skein/resolver';
import * as z from 'zod';
import { keptLabel, type RuntimeNetwork } from '../containers/networks/network-plan';
import { skeinNetworkOf } from './netavark-call';

const labelsSchema = z.record(z.string(), z.string()).nullish();
/** The fields of both formats. */
const fileSchema = z.object({
  name: z.string(),
  driver: z.string().optional(),
  options: labelsSchema,
  labels: labelsSchema,
  dns_enabled: z.boolean().optional(),
  internal: z.boolean().optional(),
  subnets: z.array(z.object({ subnet: z.string(), gateway: z.string().optional() })).nullish(),
  plugins: z.array(z.object({ type: z.string(), network: z.unknown().optional() })).optional(),
  args: z.object({ podman_labels: labelsSchema }).nullish(),
});

/** It has no file. */
const defaultNetwork: RuntimeNetwork = {
  id: 'podman',
  name: 'podman',
  hasSkeinDriver: false,
  reference: undefined,
  owner: 'user',
};

export const isNetworkFile = (file: string): boolean => /\.(json|conflist|conf)$/.test(file);

/** The setup of a host that was connected with `skein cni install`. The agent only reads it. */
export const usualSetup: PodmanSetup = { backend: 'netavark', folder: '/etc/containers/networks' };

/** Call it each time: `init` and `join` write the file after they have started the agent. */
export function readPodmanSetup(stateDir: string): PodmanSetup | undefined {
  const path = join(stateDir, podmanSetupName);
  return existsSync(path) ? podmanSetupSchema.parse(JSON.parse(readOwnFile(path))) : undefined;
}

export class PodmanFolder {
  constructor(private readonly setup: PodmanSetup) {}

  get exists(): boolean {
    return existsSync(this.setup.folder);
  }

  /** Undefined if the folder does not exist, or the kernel allows no more watches. */
  watch(onChange: () => void): FSWatcher | undefined {
    try {
      // Podman also keeps a lock file there, and the agent its unfinished files.
      const onEvent = (_: string, file: string | null): void =>
        void (isNetworkFile(file ?? '') && onChange());
      return watch(this.setup.folder, { persistent: false }, onEvent).on('error', () => undefined);
    } catch {
      return undefined;
    }
  }

  list(): RuntimeNetwork[] {
    return [defaultNetwork, ...this.#files().flatMap((file) => this.#read(file) ?? [])];
  }

  /** Returns the networks of netavark that have a name server. It listens at their gateways. */
  bridges(): PodmanBridge[] {
    return this.#files().flatMap((file) => {
      const content = this.#parse(file);
      if (content?.dns_enabled !== true || content.driver !== 'bridge') return [];
      const given = content.subnets ?? [];
      const subnets = given.map(({ subnet }) => subnet);
      const servers = given.flatMap(({ gateway }) => gateway ?? []);
      return { name: content.name, subnets, servers, isInternal: content.internal === true };
    });
  }

  /** Whether Podman's file for a network of this name exists, but cannot be read. */
  isDamaged(name: string): boolean {
    return ['json', 'conflist'].some(
      (end) =>
        existsSync(join(this.setup.folder, `${name}.${end}`)) && !this.#read(`${name}.${end}`),
    );
  }

  /** Throws if the file exists. Podman never sees half of it. */
  add(name: string, nowMs: number): void {
    const text = `${JSON.stringify(this.#contentOf(name, nowMs), null, 2)}\n`;
    ensureFolder(this.setup.folder);
    replaceFile(this.#pathOf(name), text, { mode: 0o644, isExclusive: true, suffix: '.skein' });
  }

  remove(name: string): void {
    rmSync(this.#pathOf(name), { force: true });
  }

  /** containerd shares the folder of CNI, and uses its first file. So these come last. */
  #pathOf(name: string): string {
    const { backend, folder } = this.setup;
    return join(folder, backend === 'cni' ? `zz-skein-${name}.conflist` : `${name}.json`);
  }

  #contentOf(name: string, nowMs: number): object {
    const labels = { [keptLabel]: name };
    if (this.setup.backend === 'cni')
      return { ...cniConfigurationOf(name, name), args: { podman_labels: labels } };
    return {
      name,
      // Stopped containers still find a network that was deleted and created again.
      id: createHash('sha256').update(`skein/${name}`).digest('hex'),
      driver: 'skein',
      created: new Date(nowMs).toISOString(),
      ipv6_enabled: false,
      internal: false,
      dns_enabled: false,
      labels,
      ipam_options: { driver: 'none' },
    };
  }

  #files(): string[] {
    return this.exists ? readdirSync(this.setup.folder).filter(isNetworkFile) : [];
  }

  /** Undefined if it is no network, or was removed just now. */
  #parse(file: string): z.output<typeof fileSchema> | undefined {
    const path = join(this.setup.folder, file);
    return tryOr(() => fileSchema.parse(JSON.parse(readOwnFile(path))), undefined);
  }

  #read(file: string): RuntimeNetwork | undefined {
    const path = join(this.setup.folder, file);
    const content = this.#parse(file);
    if (content === undefined) return undefined;
    const { name, driver, plugins, labels = content.args?.podman_labels } = content;
    const plugin = plugins?.find(({ type }) => type === 'skein');
    const ofPlugin = plugin && String(plugin.network ?? name);
    const reference = driver === 'skein' ? skeinNetworkOf(content) : ofPlugin;
    // A copy under another name is the user's.
    const isKept = labels?.[keptLabel] === name && path === this.#pathOf(name);
    return {
      id: file,
      name,
      hasSkeinDriver: reference !== undefined,
      reference: reference?.toLowerCase(),
      owner: isKept ? 'agent' : 'user',
    };
  }
}
