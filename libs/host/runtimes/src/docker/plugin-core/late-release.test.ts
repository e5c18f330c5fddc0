// The engine releases each address in a call of its own, and the first one detaches the endpoint.

import { expect, it } from '@jest/globals';
import { releaseAddress } from './address-calls';
import type { CallContext } from './call-context';
import { poolIdOf, type Pool } from './networks';
import { holdSchema, PluginState } from './plugin-state';

it('does not detach the next container for the second address of the former one', () => {
  const pluginState = new PluginState();
  const PoolID = poolIdOf({ network: { id: 'n1' }, subnet: { cidr: '10.1.0.0/24' } } as Pool);
  const place = { network: 'n1', mac: '', addresses: ['10.1.0.2/24', 'fd00::2/64'] };
  const release = (Address: string): object =>
    releaseAddress({ PoolID, Address }, { pluginState } as CallContext);
  pluginState.put(holdSchema.parse({ ...place, id: 'former', isPlugged: true }));
  expect(release('10.1.0.2')).toMatchObject({ kind: 'detach', id: 'former' });
  pluginState.holds.delete('former');
  pluginState.put(holdSchema.parse({ ...place, id: 'next' }));
  expect(release('fd00::2')).toMatchObject({ kind: 'reply' });
  expect(release('10.1.0.2')).toMatchObject({ kind: 'detach', id: 'next' });
});
