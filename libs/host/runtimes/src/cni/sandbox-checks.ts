// What the kernel has in a container's network namespace, before an attach and at a runtime's CHECK.

import type { ShareEndpoint } from '@skein/contracts';
import { interfacesOf, type SandboxInterface } from '@skein/netlink';

/** False if the namespace cannot be entered: the attach reports that. */
export async function hasInterface(netns: string, ifname: string): Promise<boolean> {
  const interfaces = await interfacesOf(netns).catch(() => null);
  return interfaces?.some(({ name }) => name === ifname) === true;
}

/** How the interface differs from its endpoint. Null if it does not. */
export function interfaceFault(
  { netns, ifname }: { readonly netns: string; readonly ifname: string },
  endpoint: Pick<ShareEndpoint, 'addresses' | 'mac'>,
  interfaces: readonly SandboxInterface[] | null,
): string | null {
  if (interfaces === null) return `${netns} is not a network namespace`;
  const found = interfaces.find(({ name }) => name === ifname);
  if (found === undefined) return `${netns} has no interface ${ifname}`;
  if (found.mac !== endpoint.mac) return `${ifname} has the MAC ${found.mac}, not ${endpoint.mac}`;
  if (!found.isUp) return `${ifname} is down`;
  const missing = endpoint.addresses.find((address) => !found.addresses.includes(address));
  return missing === undefined ? null : `${ifname} does not have the address ${missing}`;
}
