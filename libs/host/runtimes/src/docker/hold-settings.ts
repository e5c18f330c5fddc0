// The settings of a running container that its resolver and Docker's bridge need. The engine's
// calls do not tell them, so they are taken from an inspection. Pure.

import { cidrAround, cidrText, parseAddress } from '@skein/ip';
import type { MappedPort } from '@skein/kernel';
import type { ListedContainer } from '../containers/container';
import { namesOnBridges } from '../containers/reports/project-containers';
import type { PublishedPort } from '../containers/published-ports';
import { holdOf, isInternal, type DockerContainer } from './docker-container';
import type { Inspection } from './engine-api';
import { localNames, type Hold, type PluginState } from './plugin-core';

/**
 * Returns those of the container's holds that change. `siblings`: the containers of its project.
 */
export function holdsWithSettings(
  { inspection, nameServers, ports }: DockerContainer,
  siblings: readonly ListedContainer[],
  pluginState: PluginState,
): Hold[] {
  const { Networks: attachments, SandboxKey: sandbox } = inspection.NetworkSettings;
  const others = attachments.filter((attachment) => !holdOf(attachment, pluginState));
  const bridges = others.map(({ network }) => network);
  const settings = {
    dns: [...nameServers],
    hasOtherNetworks: others.length > 0,
    otherSubnets: others.flatMap(subnetsOf),
    ownNames: namesOnBridges(siblings, bridges),
  };
  return attachments.flatMap((attachment) => {
    const { network, Links: links, GwPriority: priority = 0 } = attachment;
    const hold = holdOf(attachment, pluginState);
    if (hold === undefined) return [];
    const next = {
      ...hold,
      // An endpoint that was restored after the loss of the plugin's state lacks its sandbox.
      sandbox: hold.sandbox ?? sandbox,
      localNames: localNames(network, links ?? []),
      gatewayRank: { priority, network },
      isInternal: isInternal(attachment, hold, pluginState),
      settings,
      mappedPorts: ports.length > 0 ? ports.flatMap(mappedPortOf) : undefined,
    };
    return JSON.stringify(next) === JSON.stringify(hold) ? [] : next;
  });
}

function mappedPortOf(mapping: PublishedPort): MappedPort | [] {
  const { hostAddress, protocol, hostPort: port, containerPort: targetPort } = mapping;
  if (protocol !== 'tcp' && protocol !== 'udp') return [];
  return { address: hostAddress || '0.0.0.0', protocol, port, targetPort };
}

function subnetsOf(attachment: Inspection['NetworkSettings']['Networks'][number]): string[] {
  const addresses = [
    [attachment.IPAddress, attachment.IPPrefixLen],
    [attachment.GlobalIPv6Address, attachment.GlobalIPv6PrefixLen],
  ] as const;
  return addresses.flatMap(([text = '', length]) => {
    const parsed = parseAddress(text);
    return parsed.ok && length ? cidrText(cidrAround(parsed.value, length)) : [];
  });
}
