import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { World } from '../../../../libs/registry/test/world';
import { GatewayInProcess } from '../../test/gateway-in-process';
import { remove } from './network';

let world: World;
beforeEach(async () => void (world = await World.open()));
afterEach(() => world.close());

it('deletes a network with deny and encryption only if the command names both', async () => {
  const session = new GatewayInProcess(world).session();
  await session.api.post('/v1/networks', { name: 'shop', policy: 'deny', encrypted: true });
  for (const end of [[], ['policy']]) {
    await expect(remove(session, 'shop', { yes: true, end })).rejects.toThrow(
      'would end its policy and its encryption',
    );
  }
  await remove(session, 'shop', { yes: true, end: ['Policy, encryption'] });
  expect(session.out.text).toContain('deleted shop');
});
