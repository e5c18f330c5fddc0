// Which endpoints have no container.

import { expect, it } from '@jest/globals';
import { findOrphans } from './orphans';
import { holdSchema } from './plugin-state';

const mac = '02:00:00:00:00:01';
const committed = [{ id: 'own', networkId: 'n1', mac }];
const none = new Set<string>();

it.each([
  ['has ended if the engine no longer has it', { engineId: 'e2', isPlugged: true }, [true]],
  ['has ended if the engine has deleted it', { isPlugged: true }, [true]],
  ['may be starting if the engine has only requested its address', {}, [false]],
  ['may be starting if the engine has not joined it', { engineId: 'e2' }, [false]],
  ['stays while the engine has it', { engineId: 'e1', isPlugged: true }, []],
])('an endpoint %s, whether or not the share has it', (_, fields, expected) => {
  const hold = holdSchema.parse({ id: 'own', network: 'n1', mac, addresses: [], ...fields });
  const known = { holds: new Map([['own', hold]]), engineIds: new Set(['e1']), unknownMacs: none };
  for (const shared of [committed, []])
    expect(findOrphans({ ...known, committed: shared }).map(({ hasEnded }) => hasEnded)).toEqual(
      expected,
    );
});

it('an endpoint that the plugin has forgotten stays only while a container has its MAC address', () => {
  const known = { holds: new Map(), committed, engineIds: none };
  expect(findOrphans({ ...known, unknownMacs: new Set([mac]) })).toEqual([]);
  expect(findOrphans({ ...known, unknownMacs: none })).toMatchObject([{ id: 'own' }]);
});
