import { expect, it } from '@jest/globals';
import { chooseKept, type Starting } from './choice';
import type { ContainerUse } from './container-use';

const kept = (name: string, last: number, more: object = {}): ContainerUse => ({
  id: name,
  networkId: 'n1',
  addresses: [`10.1.0.${last}/24`],
  mac: `mac-${name}`,
  state: 'stopped',
  stamp: { grant: name, version: 1, writer: 'a' },
  container: { name, id: `id-${name}`, ...more },
});
const stopped = [kept('fixed', 2, { isFixed: true }), kept('web', 3), kept('db', 130)];

it.each<[string, Partial<Starting>, string | undefined]>([
  ['a container by its name', { containers: [{ name: 'db' }] }, 'db'],
  ['a renamed container by its id', { containers: [{ name: 'web', id: 'id-db' }] }, 'db'],
  ['none for a new container', { containers: [{ name: 'new' }] }, undefined],
  ['none in another network', { networkId: 'n2', containers: [{ name: 'db' }] }, undefined],
  ['none of another runtime', { engine: 'docker', containers: [{ name: 'db' }] }, undefined],
  [
    'none if it now asks for another address',
    { containers: [{ name: 'db' }], addresses: ['10.1.0.9'] },
    undefined,
  ],
  ['no fixed address for an unknown container', {}, 'web'],
  ['no fixed address for one of two', { containers: [{ name: 'fixed' }, { name: 'db' }] }, 'db'],
  ['a container by its fixed MAC', { mac: 'mac-db' }, 'db'],
  ['a fixed address if it is asked for', { addresses: ['10.1.0.2'] }, 'fixed'],
  ['only one within the range', { ranges: ['10.1.0.128/25'] }, 'db'],
])('chooses %s', (_, starting, id) => {
  expect(chooseKept({ networkId: 'n1', ...starting }, stopped, stopped)?.id).toBe(id);
});

it('gives a container other addresses if a guess has given its own away', () => {
  const guessed = { ...kept('cache', 4), state: 'running', isGuessed: true } as const;
  const starting = { networkId: 'n1', containers: [{ name: 'cache' }] };
  expect(chooseKept(starting, stopped, [...stopped, guessed])?.id).toBe('web');
});
