// The gateway refuses new features while only some managers are upgraded.

import { expect, it } from '@jest/globals';
import { World } from '../../../../libs/registry/test/world';
import { GatewayInProcess } from '../../test/gateway-in-process';
import type { Session } from '../framework/session';

const network = 'shop';

it.each<[string, (api: Session['api']) => Promise<unknown>]>([
  ['policy', (api) => api.post('/v1/networks', { name: network, policy: 'deny' })],
  ['encryption', (api) => api.patch('/v1/networks/{network}', { encrypted: true }, { network })],
  ['outbound', (api) => api.patch('/v1/cluster/defaults', { outbound: true })],
  [
    'ports',
    (api) =>
      api.post(
        '/v1/networks/{network}/services/{service}/ports',
        { ports: ['8080:80'] },
        { network, service: 'web' },
      ),
  ],
])('refuses the feature %s while a manager lacks it', async (feature, send) => {
  const world = await World.open();
  const gateway = new GatewayInProcess(world);
  gateway.members = [
    { id: 'm1', version: '0.2.0' },
    { id: 'm3', version: '0.1.0' },
  ];
  await expect(send(gateway.session().api).finally(() => world.close())).rejects.toMatchObject({
    code: 'version_unsupported',
    message: expect.stringContaining(`Manager m3 (0.1.0) lacks the feature ${feature}`),
  });
});
