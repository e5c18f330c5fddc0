// The dialog that allows a flow. It uses the same terms as `skein policy allow`.

import type { GatewayClient } from '@skein/gateway-client';
import { flowPortText, selectorKey, selectorOfPeer, type Flow } from '@skein/share';
import { namesText } from '../model/names-text';
import type { Action } from '../components/action-dialog';

/** Undefined if no rule can select one of its peers. */
export function allowFlow(client: GatewayClient, network: string, flow: Flow): Action | undefined {
  const [source, target] = [selectorOfPeer(flow.from, 'from'), selectorOfPeer(flow.to, 'to')];
  if (source === undefined || target === undefined) return undefined;
  const port = flow.port || flow.protocol === 'icmp' ? flowPortText(flow) : 'any';
  return {
    title: 'Allow this flow?',
    verb: 'Allow',
    fields: [
      { name: 'from', label: 'From', initial: selectorKey(source) },
      { name: 'to', label: 'To', initial: selectorKey(target) },
      { name: 'ports', label: 'Ports', initial: port, hint: 'such as 5432, 53/udp, icmp or any' },
    ],
    preview: () => <p>Adds a rule to the policy of {network}.</p>,
    progress: () => 'waiting for the hosts',
    run: async ({ from = '', to = '', ports = '' }, key) => {
      const path = '/v1/networks/{network}/policy/rules';
      const { behind } = await client.post(path, { from, to, ports: [ports] }, { network }, key);
      if (behind.length === 0) return undefined;
      return <p>The rule is stored. These hosts have not confirmed it yet: {namesText(behind)}.</p>;
    },
  };
}
