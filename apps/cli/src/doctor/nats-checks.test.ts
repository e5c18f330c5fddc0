import { expect, it } from '@jest/globals';
import { natsFindings } from './nats-checks';

const manager = { url: 'https://127.0.0.1:8480', source: '/etc/skein/client.env' };

it.each([
  ['2.9.10', ['warning']],
  ['2.10.27', ['warning']],
  ['2.14.2', ['warning']],
  ['2.14.3', []],
  ['2.14.10', []],
  ['2.15.1', []],
  [undefined, []],
])('reports nats-server %s as %j', (version, states) => {
  expect(natsFindings(version, manager).map(({ state }) => state)).toEqual(states);
});

it('does not warn of the server of a local cluster', () => {
  const local = { url: 'http://127.0.0.1:8480', source: '/clone/.skein/client.json' };
  expect(natsFindings('2.9.10', local)).toEqual([]);
});
