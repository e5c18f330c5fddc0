// The real kernel, and the watch that tells when something in it has changed.

import type { Logger } from '@skein/messaging';
import type { AgentFiles } from '../files/part';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { AnnouncingKernel } from './announcing-kernel';
import { NetlinkWatch } from './netlink-watch';

export function netlinkPart(
  { netnsDir, netnsPrefix }: HostAgentConfig,
  files: AgentFiles,
  logger: Logger,
): HostPart & { kernel: AnnouncingKernel; watch: NetlinkWatch } {
  const privateKeyOf = (publicKey: string): string | undefined =>
    files.tunnel.privateKeyOf(publicKey) ?? files.deviceKey.privateKeyOf(publicKey);
  const kernel = new AnnouncingKernel({ netnsDir, netnsPrefix, privateKeyOf }, logger);
  const watch = new NetlinkWatch((netns) => kernel.pathOf(netns), logger);
  return {
    kernel,
    watch,
    start: () => watch.start(),
    stop: () => {
      watch.stop();
      return kernel.close();
    },
  };
}
