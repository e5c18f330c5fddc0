import { describe, expect, it } from '@jest/globals';
import type { ManagerEntry } from '@skein/contracts';
import { combinesConsensus, defaultPorts, type HostDescription } from './host-description';
import { describedBy } from './role-change';

const entry = (text: string): ManagerEntry => {
  const [id = '', state] = text.split(' ');
  return { id, address: `192.0.2.${id.slice(1)}`, state: state as ManagerEntry['state'] };
};
const worker: HostDescription = {
  format: 1,
  hostId: 'h1',
  address: '192.0.2.1',
  role: 'worker',
  clusterId: 'c',
  managers: [{ id: 'h1', address: '192.0.2.1' }],
  ports: defaultPorts,
};
const first: HostDescription = { ...worker, role: 'manager', voters: ['h1'] };

describe('the list of managers', () => {
  it.each([
    [worker, 'h2 active, h3 joining', 'worker of h2'],
    [worker, 'h2 active, h1 joining', 'manager of h2 h1'],
    [worker, 'h2 active, h1 leaving', 'worker of h2'],
    [first, 'h1 active, h2 joining', 'manager of h1, may start a cluster'],
    [first, 'h1 active, h2 active', 'manager of h1 h2, asks before it votes'],
    [first, 'h1 active, h2 left', 'manager of h1 h2, asks before it votes'],
    [first, 'h1 leaving, h2 active', 'manager of h1 h2, asks before it votes'],
    [first, 'h1 left, h2 active', 'worker of h2'],
    [first, 'h2 active', 'manager of h1, may start a cluster'],
  ])('gives a host its role, case %#', (host, list, expected) => {
    const { role, managers, voters, isVoter } = describedBy(host, list.split(', ').map(entry));
    const start = `${voters ? ', may start a cluster' : ''}${isVoter ? ', asks before it votes' : ''}`;
    expect(`${role} of ${managers.map(({ id }) => id).join(' ')}${start}`).toBe(expected);
  });

  it('takes consensus out of the combined process for a second manager, until the layout is changed', () => {
    const alone = [entry('h1 active')];
    const only = describedBy({ ...first, layout: 'combined' }, alone);
    const promoting = describedBy(only, [...alone, entry('h2 joining')]);
    const separate = describedBy(promoting, [{ ...entry('h1 active'), layout: 'separate' }]);
    const again = describedBy(separate, [{ ...entry('h1 active'), layout: 'combined' }]);
    const hosts = [only, promoting, describedBy(promoting, alone), separate, again];
    expect(hosts.map(combinesConsensus)).toEqual([true, false, false, false, true]);
  });

  it.each([
    [undefined, 'active', undefined, undefined],
    ['combined', 'active', undefined, 'combined'],
    ['combined', 'active', 'separate', 'separate'],
    [undefined, 'joining', 'combined', 'combined'],
    ['combined', 'left', 'combined', undefined],
  ] as const)(
    'gives a host with layout %s, %s and listed as %s, the layout %s',
    (own, state, listed, expected) => {
      const list = [{ ...entry(`h1 ${state}`), layout: listed }, entry('h2 active')];
      expect(describedBy({ ...first, layout: own }, list).layout).toBe(expected);
    },
  );
});
