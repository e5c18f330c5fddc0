import { expect, it } from '@jest/globals';
import { eventText, eventTitle } from './event-text';

const inShop = { networkId: 'n1' };
const rule = { name: 'web', from: 'any', to: 'service=web' };

it.each([
  [
    'policy.changed',
    { ...inShop, added: [], removed: [rule] },
    'in shop · removed rule web: any → service=web, all ports',
  ],
  [
    'network.updated',
    { ...inShop, name: 'shop', changed: { policy: 'deny', routes: null } },
    'shop · policy: deny, routes: none',
  ],
  [
    'endpoint.attached',
    { ...inShop, name: 'a', host: 'h1', addresses: ['10.0.0.2/24'] },
    'a in shop on h1 · 10.0.0.2/24',
  ],
  [
    'service.published',
    { ...inShop, name: 'web', ports: ['80:80/tcp'] },
    'web in shop · 80:80/tcp',
  ],
  ['record.added', { networkId: 'n2', name: 'db', targets: ['a', 'b'] }, 'db in n2 · a, b'],
  ['host.down', { reason: 'its lease has expired' }, 'subject · its lease has expired'],
  ['token.created', { name: 'ci', role: 'admin' }, 'ci · admin'],
  ['request.answered', { method: 'POST', path: '/v1/mutes' }, '/v1/mutes'],
])('tells the change of %s', (type, body, text) => {
  const event = { type, body, subject: 'subject', revision: 1, position: 0, at: 0 };
  expect(eventText(event, new Map([['n1', 'shop']]))).toBe(text);
});

it.each([
  ['join-token.created', 'j1', 'Join token created'],
  ['request.answered', 'drainHost', 'Drain host'],
])('names %s in words', (type, subject, title) => {
  expect(eventTitle({ type, subject })).toBe(title);
});
