// Finds the interface of an address in the host's own namespace.

import { parseArrays } from './parse';
import { runCommand } from './run-command';

/** MTU of the interface with this address. Null if there is none. */
export async function linkMtuOf(address: string): Promise<number | null> {
  const read = await runCommand(['ip', '-j', 'addr', 'show', 'to', address], '');
  const link = parseArrays(read.stdout).find((item) => item['mtu'] !== undefined);
  return link === undefined ? null : Number(link['mtu']);
}
