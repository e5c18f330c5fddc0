// Fetches the managers' secrets from the gateways of the other managers. The host proves itself with its own key, and each gateway with a
// certificate of the cluster.

import { join } from 'node:path';
import { signText } from '@skein/authority';
import { secretsRequestText, SkeinError, type ManagerEntry } from '@skein/contracts';
import { GatewayClient } from '@skein/gateway-client';
import { hostAndPort, stateDir, type HostSetup, type ManagerSecrets } from '@skein/install';
import { readValue } from '@skein/machine';
import { sendWithNode } from '../client/send-http';

/** A manager that is down must not delay a promotion for long. */
const timeoutMs = 3_000;

/** The newest that any of them has. */
export async function fetchSecrets(
  { host, access }: HostSetup,
  list: readonly ManagerEntry[],
): Promise<ManagerSecrets> {
  const asked = { host: host.hostId, at: Date.now() };
  const signature = signText(readValue(join(stateDir, 'host.nk')), secretsRequestText(asked));
  const found: ManagerSecrets[] = [];
  const faults: string[] = [];
  const ask = async ({ id, address }: ManagerEntry): Promise<void> => {
    const signal = AbortSignal.timeout(timeoutMs);
    const gateway = new GatewayClient({
      url: `https://${hostAndPort(address, host.ports.gateway)}`,
      token: undefined,
      name: 'upkeep',
      attempts: 1,
      send: (url, request) => sendWithNode(url, { ...request, signal }, { ca: access.ca }),
    });
    try {
      const { secrets } = await gateway.post('/v1/managers:secrets', { ...asked, signature });
      found.push(secrets as ManagerSecrets);
    } catch (thrown) {
      faults.push(`${id}: ${SkeinError.from(thrown).message}`);
    }
  };
  await Promise.all(
    list.filter(({ id, state }) => id !== host.hostId && state === 'active').map(ask),
  );
  const [newest] = found.sort((one, other) => (other.generation ?? 0) - (one.generation ?? 0));
  if (newest !== undefined) return newest;
  throw new SkeinError('unavailable', `No manager has given its secrets (${faults.join('; ')})`);
}
