// The networks of root's Podman, as an adapter. Podman tells no plugin when it removes a network,
// so its folder is watched, and also read regularly.

import type { FSWatcher } from 'node:fs';
import type { ClusterSide } from '@skein/agent';
import { every, type Time } from '@skein/basics';
import type { EnrolledNetwork, PodmanSetup } from '@skein/contracts';
import { standsFor, type RuntimeNetwork } from '../containers/networks/network-plan';
import type { RuntimeNetworks } from '../containers/networks/network-sync';
import type { ComposeNetwork } from '../containers/networks/used-networks';
import { PodmanFolder, readPodmanSetup, usualSetup } from './podman-folder';

export interface PodmanNetworksOptions {
  readonly stateDir: string;
  readonly hasSocket: boolean;
  readonly cluster: Pick<ClusterSide, 'share' | 'isShareKnown'>;
  readonly time: Time;
}

const lookEveryMs = 2_000;
/** While the folder is watched, this many regular looks are left out. */
const skippedLooks = 7;

export class PodmanNetworks implements RuntimeNetworks {
  readonly runtime = 'podman';
  /**
   * Compose's `up` may follow its `down` at once. A missed removal would keep the former options.
   */
  #watcher: FSWatcher | undefined;
  #cancelLooks: (() => void) | undefined;

  constructor(private readonly options: PodmanNetworksOptions) {}

  /** Calls `onChange` whenever the networks may have changed. */
  follow(onChange: () => void): void {
    let skips = 0;
    const look = (): void => {
      if (skips > 0) return void (skips -= 1);
      const access = this.access();
      if (access === 'none') return;
      this.#watcher ??= this.#folder().watch(onChange);
      const isSettled = access === 'write' && this.options.cluster.isShareKnown();
      if (isSettled && this.#watcher !== undefined) skips = skippedLooks;
      onChange();
    };
    this.#cancelLooks = every(this.options.time, lookEveryMs, look);
    look();
  }

  stop(): void {
    this.#cancelLooks?.();
    this.#watcher?.close();
  }

  /** The agent only reads the folder of a host that neither `init` nor `join` has connected. */
  access(): 'none' | 'read' | 'write' {
    if (this.#setup() !== undefined) return 'write';
    return this.options.hasSocket && this.#folder().exists ? 'read' : 'none';
  }

  async isRunning(): Promise<boolean> {
    return this.access() === 'write';
  }

  async list(): Promise<RuntimeNetwork[]> {
    const { cluster } = this.options;
    const joined = new Set(cluster.share().networks.map(({ name }) => name));
    // Podman needs the file of a network to detach a container.
    const isNeeded = (name: string): boolean => joined.has(name) || !cluster.isShareKnown();
    return this.#folder()
      .list()
      .map((network) => ({ ...network, isNeeded: isNeeded(network.name) }));
  }

  async create({ name }: EnrolledNetwork): Promise<void> {
    this.#folder().add(name, this.options.time.wallMs());
  }

  async remove({ name }: RuntimeNetwork): Promise<void> {
    this.#folder().remove(name);
  }

  usage(): (network: ComposeNetwork) => boolean {
    const folder = this.#folder();
    let found: RuntimeNetwork[] | undefined;
    return (network) =>
      (found ??= folder.list()).some((own) => standsFor(own, network)) ||
      folder.isDamaged(network.engineName);
  }

  #setup(): PodmanSetup | undefined {
    return readPodmanSetup(this.options.stateDir);
  }

  #folder(): PodmanFolder {
    return new PodmanFolder(this.#setup() ?? usualSetup);
  }
}
