// The links of a sandbox, and where on the host they lead. The host's side tells that, since a
// privileged container can rename and change its own links.

import { getLink, loopbackIndex, parseLink, type FoundLink } from './link-messages';
import type { OpenNamespace } from './open-namespace';
import { getRouteTo, parseRouteTo } from './route-messages';

export interface SandboxLink extends Pick<FoundLink, 'index' | 'name' | 'mac' | 'isUp'> {
  /** Set if its other end is a port of a bridge in the host's namespace. */
  readonly port?: { readonly index: number; readonly bridge: string } | undefined;
}

/** Returns all links but `lo`. */
export function linksOfSandbox(host: OpenNamespace, sandbox: OpenNamespace): SandboxLink[] {
  const links = sandbox.socket.listNow(getLink(), parseLink);
  return links
    .filter(({ index }) => index !== loopbackIndex)
    .map((link) => {
      const { index, name, mac, isUp } = link;
      const peer = sandbox.peerOf(link, host);
      const bridge = peer?.bridgeIndex === undefined ? undefined : host.link(peer.bridgeIndex);
      const port = peer && bridge && { index: peer.index, bridge: bridge.name };
      return { index, name, mac, isUp, port };
    });
}

export type BridgePort = Pick<FoundLink, 'index' | 'hasCarrier'>;

/** Returns the ports of a bridge. There are none if it does not exist. */
export function bridgePortsOf(host: OpenNamespace, bridge: string): BridgePort[] {
  const index = host.indexOf(bridge);
  if (index === undefined) return [];
  return host.socket.listNow(getLink(), parseLink).filter((link) => link.bridgeIndex === index);
}

/** Returns the index of the link that a new connection to the address would use. */
export function outgoingLinkOf(sandbox: OpenNamespace, address: string): number | undefined {
  return sandbox.socket.get(getRouteTo(address), parseRouteTo)?.index;
}
