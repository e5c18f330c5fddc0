// Tells the registry what this host's kernel and network can do.

import type { Poster } from '@skein/agent';
import type { Logger } from '@skein/messaging';
import type { NetlinkKernel } from '@skein/netlink';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { tryKernel } from './kernel-abilities';
import { tunnelCheck, Underlay } from './underlay';

export function underlayPart(
  config: HostAgentConfig,
  kernel: NetlinkKernel,
  mailbox: Poster,
  logger: Logger,
): HostPart & { underlay: Underlay } {
  const { hostId, vtep, vxlanPort, netnsPrefix } = config;
  const underlay = new Underlay({
    vtep,
    mtu: config.underlayMtu,
    mayTune: config.tuneUnderlay,
    tryKernel: () => tryKernel(kernel, { self: hostId, vtep, vxlanPort, netnsPrefix }),
    fastPath: config.fastPath
      ? { card: config.fastPathCard, use: (more) => kernel.useFastPath({ vxlanPort, ...more }) }
      : undefined,
    onChange: () => mailbox.post({ kind: 'registrationChanged' }),
    logger,
  });
  const addressFaults = tunnelCheck(vtep);
  return {
    underlay,
    start: () => underlay.start(),
    stop: () => underlay.stop(),
    registration: () => {
      const { mtu, features, missingFeatures, routes } = underlay;
      return { underlayMtu: mtu, features, missingFeatures, ...(routes !== null && { routes }) };
    },
    heartbeat: () => ({ features: underlay.features }),
    problems: () => [...addressFaults(), ...underlay.faults],
  };
}
