// The links of a sandbox, and where on the host they lead. The host's side tells that, since a
// privileged container can rename and change its own links.

import { inspect } from './inspect';
import { ownNamespace } from './libc';
import { getLink, loopbackIndex, parseLink, type FoundLink } from './link-messages';
import type { OpenNamespace } from './open-namespace';
import { getRouteTo, parseRouteTo } from './route-messages';

export interface SandboxLink extends Pick<FoundLink, 'index' | 'name' | 'mac' | 'isUp'> {
  /** Set if its other end is a port of a bridge in the host's namespace. */
  readonly port?: (Pick<FoundLink, 'index' | 'name'> & { readonly bridge: string }) | undefined;
}

/**
 * Returns the links that may lead out of the sandbox. The bridges of an engine that runs inside it
 * do not, and neither do the veths from those bridges to its own containers.
 */
export function linksOfSandbox(host: OpenNamespace, sandbox: OpenNamespace): SandboxLink[] {
  const isInner = (link: FoundLink): boolean =>
    link.type === 'bridge' ||
    (link.type === 'veth' && link.bridgeIndex !== undefined && !sandbox.leadsTo(link, host));
  return sandbox.socket
    .listNow(getLink(), parseLink)
    .filter((link) => link.index !== loopbackIndex && !isInner(link))
    .map((link) => {
      const { index, name, mac, isUp } = link;
      const peer = sandbox.peerOf(link, host);
      const bridge = peer?.bridgeIndex === undefined ? undefined : host.link(peer.bridgeIndex);
      const port = peer && bridge && { index: peer.index, name: peer.name, bridge: bridge.name };
      return { index, name, mac, isUp, port };
    });
}

export type BridgePort = Pick<FoundLink, 'index' | 'name' | 'hasCarrier'>;

/** Returns the ports of a bridge. There are none if it does not exist. */
export function bridgePortsOf(host: OpenNamespace, bridge: string): BridgePort[] {
  const index = host.indexOf(bridge);
  if (index === undefined) return [];
  return host.socket.listNow(getLink(), parseLink).filter((link) => link.bridgeIndex === index);
}

export interface HostBridge extends Pick<FoundLink, 'index' | 'name'> {
  readonly hasPorts: boolean;
  /** One of its ports is a network card, a bond, a VLAN or a tunnel. */
  readonly leadsOut: boolean;
}

export async function hostBridges(): Promise<HostBridge[]> {
  const links = (await inspect(ownNamespace, (host) => host.links())) ?? [];
  return links
    .filter(({ type }) => type === 'bridge')
    .map(({ index, name }) => {
      const ports = links.filter((link) => link.bridgeIndex === index);
      const leadsOut = ports.some((port) => port.type !== 'veth' && port.type !== 'tun');
      return { index, name, hasPorts: ports.length > 0, leadsOut };
    });
}

/** Returns the index of the link that a new connection to the address would use. */
export function outgoingLinkOf(sandbox: OpenNamespace, address: string): number | undefined {
  return sandbox.socket.get(getRouteTo(address), parseRouteTo)?.index;
}

/** Whether the sandbox reaches the address without a gateway. */
export function isOnLink(sandbox: OpenNamespace, address: string): boolean {
  return sandbox.socket.get(getRouteTo(address), parseRouteTo)?.hasGateway === false;
}
