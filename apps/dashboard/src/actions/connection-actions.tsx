// The dialog that tries a connection. It uses the same terms as `skein explain --connect`.

import type { GatewayClient } from '@skein/gateway-client';
import { containerName, type Endpoint } from '../model/world';
import type { Action } from '../components/action-dialog';
import { StateLine } from '../components/state-mark';

export function tryConnection(client: GatewayClient, source: Endpoint, target: Endpoint): Action {
  return {
    title: `Try a connection from ${source.name}`,
    verb: 'Connect',
    fields: [
      {
        name: 'to',
        label: 'Target',
        initial: containerName(target),
        hint: 'A container, a service, an address or a domain name.',
      },
      { name: 'port', label: 'TCP port', hint: 'such as 5432' },
    ],
    preview: () => <p>Opens one TCP connection from {source.name}, and sends no data.</p>,
    progress: ({ to }) => `connecting to ${to}`,
    run: async ({ to = '', port = '' }, key) => {
      const body = { network: source.networkId, from: source.id, to, port };
      const { ok, connection } = await client.post('/v1/explain:connect', body, {}, key);
      return (
        <>
          <StateLine tone={ok ? 'good' : 'bad'}>{connection.outcome}</StateLine>
          <p>{connection.detail}.</p>
        </>
      );
    },
  };
}
