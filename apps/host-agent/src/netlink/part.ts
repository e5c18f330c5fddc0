// The real kernel, and the watch that tells when something in it has changed.

import { every } from '@skein/basics';
import { systemTime } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { loadLibc } from '@skein/netlink';
import type { AgentFiles } from '../files/part';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { AnnouncingKernel } from './announcing-kernel';
import { NetlinkWatch } from './netlink-watch';

const trimEveryMs = 60_000;

/** Compiling and reading the kernel leave free blocks, which glibc would keep for good. */
async function trimMemory(): Promise<void> {
  const libc = await loadLibc().catch(() => undefined);
  libc?.mallocTrim?.(0);
}

export function netlinkPart(
  { netnsDir, netnsPrefix }: HostAgentConfig,
  files: AgentFiles,
  logger: Logger,
): HostPart & { kernel: AnnouncingKernel; watch: NetlinkWatch } {
  const privateKeyOf = (publicKey: string): string | undefined =>
    files.tunnel.privateKeyOf(publicKey) ?? files.deviceKey.privateKeyOf(publicKey);
  const kernel = new AnnouncingKernel({ netnsDir, netnsPrefix, privateKeyOf }, logger);
  const watch = new NetlinkWatch((netns) => kernel.pathOf(netns), logger);
  let cancelTrims: (() => void) | undefined;
  return {
    kernel,
    watch,
    start: () => {
      cancelTrims = every(systemTime, trimEveryMs, () => void trimMemory());
      return watch.start();
    },
    stop: () => {
      cancelTrims?.();
      watch.stop();
      return kernel.close();
    },
  };
}
