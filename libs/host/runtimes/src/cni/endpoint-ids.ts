// The id of an endpoint says which container it belongs to, so the host's share is all the state
// that these runtimes need. Pure.

import { createHash } from 'node:crypto';
import { cniIdStart } from '@skein/share';

/** An interface of a container, as its runtime names it. */
export interface InterfaceKey {
  /** Name of the runtime's configuration or network. */
  readonly configName: string;
  readonly containerId: string;
  readonly ifname: string;
  /** Only for a rootless container. */
  readonly uid?: number | undefined;
}

/** How the ids of rootless containers' endpoints begin. The user's id follows. */
export const userIdStart = `${cniIdStart}u`;

/**
 * Ids of a configuration's endpoints begin with `ofConfig`, those of one interface of one container
 * with `ofInterface`.
 */
export function idPrefixes({ configName, containerId, ifname, uid }: InterfaceKey): {
  readonly ofConfig: string;
  readonly ofInterface: string;
} {
  const ofConfig =
    uid === undefined ? `${cniIdStart}${digest(configName, 8)}-` : `${userIdStart}${uid}-`;
  return { ofConfig, ofInterface: `${ofConfig}${interfaceDigest(containerId, ifname)}-` };
}

/** Undefined for an endpoint of root. */
export function uidOf(endpointId: string): number | undefined {
  if (!endpointId.startsWith(userIdStart)) return undefined;
  return Number.parseInt(endpointId.slice(userIdStart.length), 10);
}

export function interfaceDigest(containerId: string, ifname: string): string {
  return digest(`${containerId}/${ifname}`, 20);
}

export function interfaceDigestIn(endpointId: string): string {
  return endpointId.split('-')[2] ?? '';
}

/**
 * The registry's default name is made from the start of the id, which is the same for all
 * containers of a configuration.
 */
export function defaultName(endpointId: string): string {
  return `ep-${digest(endpointId, 12)}`;
}

export function idOf(key: InterfaceKey, callId: string): string {
  return `${idPrefixes(key).ofInterface}${callId.replace(/\W/g, '')}`;
}

function digest(text: string, length: number): string {
  return createHash('sha256').update(text).digest('hex').slice(0, length);
}
