import { expect, it } from '@jest/globals';
import { addressesIn, Zone } from '@skein/names';
import packet from 'dns-packet';
import { Responder } from './responder';

const network = { name: 'web', subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }] };
const service = { name: 'db', addresses: ['10.1.0.9'], serving: [] };
const unhealthy = {
  name: 'db-1',
  aliases: [],
  service: 'db',
  unready: 'unhealthy',
  addresses: ['10.1.0.5/24'],
};
const questions = [{ type: 'A' as const, name: 'db' }];

it.each([
  ['has moved to a network of the engine', [], ['172.18.0.2'], '172.18.0.2'],
  ['is known nowhere else', [], [], '10.1.0.9'],
  ['has just got a container, which only the engine knows', [], ['10.1.0.6'], '10.1.0.9'],
  [
    'has an unhealthy container, and the name of a machine outside',
    [unhealthy],
    ['192.0.2.7'],
    '10.1.0.9',
  ],
])('answers for a service without backends that %s', async (_, endpoints, elsewhere, expected) => {
  const view = { home: new Zone(network, endpoints, [service]), others: [], forwards: true };
  const answers = elsewhere.map((data) => ({ type: 'A' as const, name: 'db', data }));
  const upstream = { ask: async () => packet.encode({ type: 'response', questions, answers }) };
  const query = packet.encode({ type: 'query', questions });
  const answer = await new Responder().respond(query, 'datagram', view, () => upstream);
  expect(addressesIn(answer as Buffer)).toEqual([expected]);
});
