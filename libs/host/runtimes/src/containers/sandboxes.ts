// What the kernel tells about the network namespaces of containers. The simulation has a model.

import { statSync } from 'node:fs';
import type { ShareNetwork } from '@skein/contracts';
import { defaultRoutesOf, isNamespace } from '@skein/netlink';
import type { Container } from './container';

export interface Sandboxes {
  readonly isNamespace: (path: string) => boolean;
  /** A guest that has started before its owner's last start is still in the former namespace. */
  readonly areShared: (guest: Container, owner: Container) => boolean;
  readonly routesField: typeof routesField;
}

export const systemSandboxes: Sandboxes = { isNamespace, areShared, routesField };

function areShared(guest: Container, owner: Container): boolean {
  const inodeOf = ({ pid }: Container): number => statSync(`/proc/${pid}/ns/net`).ino;
  try {
    return inodeOf(guest) === inodeOf(owner);
  } catch {
    // An agent that cannot see the runtime's processes has only the times of their starts.
    return guest.startedAtMs >= owner.startedAtMs;
  }
}

export function hasOutsideClients(
  network: ShareNetwork | undefined,
  hasHostPorts: boolean,
): boolean {
  if (hasHostPorts && network?.outbound === true) return true;
  return network?.hostAccess === true || network?.entryHosts !== undefined;
}

/**
 * The field for a description of the endpoint. Empty if its network does not need it, or its
 * sandbox is gone. `isPublished`: a label asks for ports, which go where the default route is.
 */
export async function routesField(
  network: ShareNetwork | undefined,
  netns: string | null | undefined,
  mac: string,
  { hasHostPorts = false, isPublished = false } = {},
): Promise<{ defaultRoutes?: ('ipv4' | 'ipv6')[] }> {
  if (!(isPublished || hasOutsideClients(network, hasHostPorts)) || !netns) return {};
  const defaultRoutes = await defaultRoutesOf(netns, mac).catch(() => null);
  return defaultRoutes === null ? {} : { defaultRoutes };
}
