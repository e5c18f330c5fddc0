// NATS, three managers and the services on loopback, with the commands and settings of a local
// cluster, but without hosts.

import { mkdirSync } from 'node:fs';
import { inboxPrefixOf } from '@skein/authority';
import { ProcessCluster } from '@skein/harness';
import {
  createLayout,
  credentialsFile,
  type LocalLayout,
  processList,
  type ProcessSpec,
  writeNatsFiles,
} from '@skein/local-cluster';
import { type Messenger, readCredentials } from '@skein/messaging';
import type { WorldSettings } from './world-settings';

export class ControlPlane extends ProcessCluster {
  readonly layout: LocalLayout;

  /** With `etcdPort`, the managers answer the etcd API from that port on. */
  constructor(
    protected readonly options: WorldSettings,
    private readonly natsPort = 4_222,
    etcdPort?: number,
  ) {
    super(options.dataDir);
    this.natsUrl = `nats://127.0.0.1:${natsPort}`;
    this.layout = { ...createLayout({ managers: 3, hosts: 0 }), natsUrl: this.natsUrl, etcdPort };
    // A killed process would write no profile.
    this.beforeStop(async () => {
      for (const name of this.names.reverse())
        await this.terminate(name).catch(() => this.kill(name));
    });
  }

  /** `choose` selects and changes the processes. */
  launchAll(choose: (specs: readonly ProcessSpec[]) => ProcessSpec[]): Promise<this> {
    const { layout, options } = this;
    return this.setUp(async () => {
      for (const id of layout.managers) mkdirSync(this.dataDir(id));
      await writeNatsFiles(layout, this.folder, this.natsPort);
      const specs = choose(processList({ ...options, layout }));
      await Promise.all(specs.map((spec) => this.launch(spec)));
    });
  }

  connectAs(user: 'people' | 'join'): Promise<Messenger> {
    const credentials = readCredentials(credentialsFile(this.folder, user));
    return this.connect({ name: 'bench', credentials, inboxPrefix: inboxPrefixOf(user) });
  }
}
