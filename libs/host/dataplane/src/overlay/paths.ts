// Which of a network's two VXLAN devices leads to another host, and on which of them that host's frames are accepted.

import type { TunnelRow } from '@skein/kernel';
import { usesTunnel } from '@skein/share';
import { tunnelVxlanName, vxlanName } from '../names';
import type { NetworkItem, OverlayNetwork, OverlaySettings, RemoteHost } from '../share';

export const localAddressOf = ({ vtep, localAddress = vtep }: OverlaySettings): string =>
  localAddress;

/** Invariant (P9): an encrypted network has no device whose socket is in the underlay. */
export function hasClearDevice({ encrypted, encryptionStage }: OverlayNetwork): boolean {
  return encrypted !== true || encryptionStage !== undefined;
}

/** The device for all hosts that have a direct path. It also has the rows of MACs that belong to no host. */
export function mainDevice(network: OverlayNetwork): string {
  const isClear = hasClearDevice(network) && network.encryptionStage !== 'moving';
  return isClear ? vxlanName : tunnelVxlanName;
}

/** Undefined if the frames must be encrypted, and the host has no key yet. */
export function rowTo(
  network: OverlayNetwork,
  { vtep, tunnel }: RemoteHost,
): TunnelRow | undefined {
  if (mainDevice(network) === vxlanName && tunnel?.isIndirect !== true)
    return { device: vxlanName, destination: vtep };
  return tunnel && { device: tunnelVxlanName, destination: tunnel.address };
}

/** The VTEP of a host without a direct path may be the address of another machine here. */
export function acceptsClear(network: OverlayNetwork, { tunnel }: RemoteHost): boolean {
  return hasClearDevice(network) && tunnel?.isIndirect !== true;
}

export function acceptsTunnel(network: OverlayNetwork, { tunnel }: RemoteHost): boolean {
  return tunnel !== undefined && (tunnel.isIndirect === true || usesTunnel(network));
}

/** For `iifname` and `oifname`: the network's VXLAN devices. */
export function vxlanMatch({ hasTunnel }: Pick<NetworkItem, 'hasTunnel'>): string {
  return hasTunnel ? '"vxlan*"' : `"${vxlanName}"`;
}
