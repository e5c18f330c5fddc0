import { expect, it } from '@jest/globals';
import type { ShareEndpoint } from '@skein/contracts';
import { queryFor } from '@skein/names';
import type { LookupRule } from '@skein/share';
import type { KnownNetwork } from './domains/host-domains';
import { LookupGuard, type Asker } from './lookup-guard';

const endpoint = {
  id: 'e1',
  addresses: ['10.1.0.2/24'],
  selectors: ['service=web'],
} as ShareEndpoint;
const networkWith = (lookupRules?: LookupRule[], options: object = {}) =>
  ({ network: { outbound: true, confined: true, ...options }, lookupRules }) as KnownNetwork;
const [open, closed] = [networkWith(), networkWith([])];
const stripe = networkWith([{ from: 'service=web', pattern: 'api.stripe.com' }]);
const forwarded = Buffer.alloc(0);
const bridgeWith = (answer: Buffer | null): Partial<Asker> => ({
  engine: { ask: async () => ({ answer, isOfEngine: true }) },
});
const guard = new LookupGuard({ of: () => undefined });

async function isForwarded(name: string, networks: KnownNetwork[], more: Partial<Asker> = {}) {
  const attachments = networks.map((entry) => ({ entry, endpoint }));
  const asker = {
    attachments,
    own: undefined,
    leavesElsewhere: () => false,
  };
  const upstream = guard.around({ ask: async () => forwarded }, { ...asker, ...more });
  return (await upstream.ask(queryFor(name, 'A'), 'datagram')) === forwarded;
}

it.each<[string, string, KnownNetwork[], boolean, Partial<Asker>?]>([
  ['without a policy', 'secret.example', [open], true, {}],
  ['without a rule', 'secret.example', [closed], false, {}],
  [
    'without outbound traffic',
    'secret.example',
    [networkWith(undefined, { outbound: false })],
    false,
    {},
  ],
  ['with a rule for the name', 'API.stripe.com', [stripe], true, {}],
  ['with a rule for its service', '_https._tcp.api.stripe.com', [stripe], true, {}],
  ['with a rule for another name', 'secret.example', [stripe], false, {}],
  [
    'with a rule for another client',
    'secret.example',
    [networkWith([{ from: 'service=db' }])],
    false,
    {},
  ],
  ['with a rule for a prefix', 'secret.example', [networkWith([{ from: 'any' }])], true, {}],
  ['with a second network that is open', 'secret.example', [closed, open], true, {}],
  [
    'with a bridge that leads outside',
    'secret.example',
    [closed],
    true,
    { leavesElsewhere: () => true },
  ],
  ['with an internal bridge', 'secret.example', [closed], false, bridgeWith(null)],
  ['on its bridge', 'db.example', [closed], true, bridgeWith(forwarded)],
])('a container %s looks up %s', async (_title, name, networks, wanted, more) => {
  expect(await isForwarded(name, networks, more)).toBe(wanted);
});

it('counts the refused lookups for the flows', async () => {
  const network = networkWith([]);
  for (const name of ['Secret.example', 'secret.example', '*.example'])
    await isForwarded(name, [network]);
  expect(guard.takeRefused(network)).toEqual([
    { source: '10.1.0.2', name: 'secret.example', count: 2 },
  ]);
  expect(guard.takeRefused(network)).toEqual([]);
});
