// Looks into this host's containers, and traces their connections, for `skein explain`.

import type { Agent } from '@skein/agent';
import type { NetlinkKernel } from '@skein/netlink';
import type { NameFeed } from '@skein/resolver';
import type { HostPart } from '../host-part';
import { ContainerClient } from './container-client';
import { ContainerLinks, type ContainerLinksOptions } from './container-links';
import { AgentExplainController } from './explain.controller';
import { Traces } from './traces';

export function explainPart(
  { state, reconciler }: Agent,
  kernel: NetlinkKernel,
  { process: resolver }: NameFeed,
  { bridge, egress }: Pick<ContainerLinksOptions, 'bridge' | 'egress'>,
): HostPart & { traces: Traces } {
  const { hostId, netnsPrefix, settings, share, logger } = state;
  const { vxlanPort } = settings;
  const pathOf = (netns: string): string => kernel.pathOf(netns);
  const traces = new Traces({ hostId, netnsPrefix, vxlanPort, share, pathOf, logger });
  const links = new ContainerLinks({ netnsPrefix, share, reconciler, resolver, bridge, egress });
  return {
    traces,
    controllers: [AgentExplainController],
    providers: [traces, links, new ContainerClient(share)],
    stop: () => traces.stop(),
    shareChanged: () => void traces.cleanUp(),
  };
}
