// What traffic between the networks and the outside needs from the host: its firewall, its
// resolver, and the list of its bridges that containers may reach.

import type { HostState } from '@skein/agent';
import { hostNetns } from '@skein/kernel';
import { hostBridges } from '@skein/netlink';
import { runtimeBridges } from '@skein/runtimes';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { NetlinkWatch } from '../netlink/netlink-watch';
import { HostServices } from './host-services';
import { OpenBridges } from './open-bridges';

export function uplinkPart(
  config: HostAgentConfig,
  { hostId, netnsPrefix, share, mailbox, time, logger }: HostState,
): HostPart & { openBridges: OpenBridges } {
  const firewallWatch = new NetlinkWatch((netns) => netns);
  const openBridges = new OpenBridges({
    bridges: hostBridges,
    askRuntimes: () => runtimeBridges(config),
    onChange: () => mailbox.post({ kind: 'program', isWhole: true }),
    time,
    logger,
  });
  const services = new HostServices({
    hostId,
    vtep: config.vtep,
    netnsPrefix,
    mayChangeIptables: config.iptables,
    share,
    hasFirewallChanged: () => firewallWatch.changed(new Set([hostNetns])).length > 0,
    time,
    logger,
  });
  return {
    openBridges,
    start: () => firewallWatch.start().then(() => openBridges.start()),
    stop: () => {
      services.stop();
      openBridges.stop();
      firewallWatch.stop();
    },
    shareChanged: (changes) => services.share(changes),
    kernelProgrammed: () => services.programmed(),
    problems: () => services.faults(),
  };
}
