// CNI's STATUS: whether this host can attach containers to a network. A runtime takes the host out of service while it fails, so a
// restart of the registry must not fail it.

import type { ClusterAccess, TimeLimit } from '@skein/agent';
import { SkeinError } from '@skein/contracts';
import { CniError, cniCodes, type CniCall } from './cni-call';

/** These errors concern only new containers. After any other error, running ones may miss changes on other hosts. */
const networkErrors: ReadonlySet<string> = new Set([
  'network_not_found',
  'network_not_attachable',
  'host_not_enrolled',
]);

export async function demandReady(
  { network, isForPlugin }: CniCall,
  cluster: Pick<ClusterAccess, 'isConnected' | 'findNetwork'>,
  limit: TimeLimit,
): Promise<void> {
  if (!cluster.isConnected) {
    throw new CniError(cniCodes.notReady, 'The agent has not reached its cluster');
  }
  if (!isForPlugin) return;
  try {
    await cluster.findNetwork(network, limit);
  } catch (thrown) {
    const { code, message } = SkeinError.from(thrown);
    const cniCode = networkErrors.has(code) ? cniCodes.notReady : cniCodes.cutOff;
    throw new CniError(cniCode, message, code);
  }
}
