// The dialogs to drain and undrain hosts. They use the same terms as `skein host drain` and `skein host undrain`.

import type { GatewayClient } from '@skein/gateway-client';
import { namesText } from '../model/names-text';
import { networkName, type Host, type World } from '../model/world';
import { noResult, type Action } from '../components/action-dialog';

export function drainHost(client: GatewayClient, world: World, host: Host): Action {
  const held = [...world.endpoints.values()].filter((endpoint) => endpoint.host === host.id);
  const names = held.map(({ name, networkId }) => `${name} on ${networkName(world, networkId)}`);
  return {
    title: `Drain host ${host.name}?`,
    verb: 'Drain',
    preview: () => (
      <p>
        {host.name} accepts no new endpoints until you undrain it.{' '}
        {held.length === 0 ? 'It has no endpoints.' : `It keeps those it has: ${namesText(names)}.`}
      </p>
    ),
    progress: () => `draining ${host.name}`,
    run: () => client.post('/v1/hosts/{host}:drain', {}, { host: host.id }).then(noResult),
  };
}

export function undrainHost(client: GatewayClient, host: Host): Action {
  return {
    title: `Undrain host ${host.name}?`,
    verb: 'Undrain',
    preview: () => <p>{host.name} accepts new endpoints again.</p>,
    progress: () => `undraining ${host.name}`,
    run: () => client.post('/v1/hosts/{host}:undrain', {}, { host: host.id }).then(noResult),
  };
}
