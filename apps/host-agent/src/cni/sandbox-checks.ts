// What the kernel has in a container's network namespace, before an attach and at a runtime's CHECK.

import type { ShareEndpoint } from '@skein/contracts';
import type { ObservedSandbox } from '@skein/vxlan';
import { inNamespace, loadLibc } from '../libc';

/** Starts no process, since every attach asks. False if the namespace cannot be entered: the attach reports that. */
export async function hasInterface(netns: string, ifname: string): Promise<boolean> {
  try {
    const libc = await loadLibc();
    return inNamespace(libc, netns, () => libc.if_nametoindex(ifname) !== 0);
  } catch {
    return false;
  }
}

/** How the interface differs from its endpoint. Null if it does not. */
export function interfaceFault(
  { netns, ifname }: { readonly netns: string; readonly ifname: string },
  endpoint: Pick<ShareEndpoint, 'addresses' | 'mac'>,
  sandbox: ObservedSandbox | 'missing',
): string | null {
  if (sandbox === 'missing') return `${netns} is not a network namespace`;
  const found = sandbox.interfaces.find(({ name }) => name === ifname);
  if (found === undefined) return `${netns} has no interface ${ifname}`;
  if (found.mac !== endpoint.mac) return `${ifname} has the MAC ${found.mac}, not ${endpoint.mac}`;
  if (!found.isUp) return `${ifname} is down`;
  const missing = endpoint.addresses.find((address) => !found.addresses.includes(address));
  return missing === undefined ? null : `${ifname} does not have the address ${missing}`;
}
