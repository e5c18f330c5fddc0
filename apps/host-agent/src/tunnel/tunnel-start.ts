// The tunnel from the start of the agent until its first share, for which it may wait long if the control plane is dead (P4).

import { reviveTunnel } from '@skein/agent';
import { systemTime } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { NetlinkKernel } from '@skein/netlink';
import type { HostAgentConfig } from '../host-agent.config';
import { TunnelFolder } from './tunnel-folder';
import type { UnsavedFiles } from '../unsaved-files';

export class TunnelStart {
  readonly folder: TunnelFolder;
  readonly #stopRevival: (() => Promise<void>) | undefined;
  #kernel: NetlinkKernel | undefined;

  constructor(config: HostAgentConfig, unsaved: UnsavedFiles, logger: Logger) {
    const { hostId: self, vtep, vxlanPort, netnsPrefix, netnsDir } = config;
    this.folder = new TunnelFolder(config.identityDir, unsaved, systemTime);
    const { plan, privateKeyOf } = this.folder;
    this.#stopRevival =
      plan &&
      reviveTunnel({
        plan,
        settings: { self, vtep, vxlanPort, netnsPrefix },
        time: systemTime,
        logger,
        openKernel: () =>
          (this.#kernel ??= new NetlinkKernel({ netnsDir, netnsPrefix, privateKeyOf })),
      });
  }

  async end(): Promise<void> {
    this.folder.flush();
    await this.#stopRevival?.();
    await this.#kernel?.close();
    this.#kernel = undefined;
  }
}
