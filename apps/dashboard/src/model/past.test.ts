import { expect, it } from '@jest/globals';
import type { HistoryEvent } from '@skein/contracts';
import { worldAt } from './past';
import { afterEvents, emptyWorld } from './world';

function event(revision: number, type: string, subject: string, body = {}, position = 0) {
  return { revision, position, at: revision, type, subject, body } satisfies HistoryEvent;
}

const attached = (revision: number, id: string, position = 0) =>
  event(
    revision,
    'endpoint.attached',
    id,
    { networkId: 'n1', host: 'h1', name: id, addresses: [] },
    position,
  );

const story = [
  event(1, 'host.up', 'h1'),
  event(2, 'network.created', 'n1', { name: 'web' }),
  attached(3, 'a'),
  attached(3, 'b', 1),
  { ...attached(5, 'a'), type: 'endpoint.detached' },
  event(6, 'host.down', 'h1'),
  event(7, 'host.up', 'h1'),
];
const today = afterEvents(emptyWorld, story);

it.each([
  [0, undefined, [], []],
  [2, 'up', ['n1'], []],
  [4, 'up', ['n1'], ['a', 'b']],
  [6, 'down', ['n1'], ['b']],
  [7, 'up', ['n1'], ['b']],
])(
  'has the hosts, networks and endpoints of revision %d',
  (revision, host, networks, endpoints) => {
    const then = worldAt({ events: story.toReversed(), isWhole: true, today }, revision);
    expect(then.hosts.get('h1')?.state).toBe(host);
    expect([...then.networks.keys()]).toEqual(networks);
    expect([...then.endpoints.keys()].sort()).toEqual(endpoints);
  },
);

it('needs only the events after that time', () => {
  const then = worldAt({ events: story.slice(4).reverse(), isWhole: false, today }, 4);
  expect([then.hosts.get('h1')?.state, then.endpoints.size]).toEqual(['up', 2]);
});
