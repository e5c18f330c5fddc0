// What a host believes of the statement of another host.

import { expect, it } from '@jest/globals';
import type { Share, ShareEndpoint } from '@skein/contracts';
import type { Entry } from './statement';
import { KnownNetwork } from './statement-corrections';

const endpoint = (id: string, host: string, last: number): ShareEndpoint => ({
  id,
  networkId: 'n1',
  host,
  name: id,
  aliases: [],
  addresses: [`10.1.0.${last}/24`],
  mac: `02:00:00:00:00:0${last}`,
});
const [ofSender, ofThird] = [endpoint('old', 'h2', 2), endpoint('third', 'h3', 3)];
const share = { hosts: [], networks: [], endpoints: [ofSender, ofThird] } as Share;
const restarted = { ...ofSender, id: 'new' };

function believed(entry: Partial<Entry>, isNewer = true): (ShareEndpoint | undefined)[] {
  const unchanged = { address: '10.1.0.2', storedIds: ['old'], isAhead: false, endpoint: ofSender };
  const entries = [unchanged, { ...unchanged, isAhead: true, ...entry }];
  return new KnownNetwork(share, 'n1')
    .correctionsBy(
      { host: 'h2', networkId: 'n1', entries },
      { isNewer, isRevived: false, revision: 10 },
    )
    .map((correction) => correction.endpoint);
}

it('believes that a container of the sender has stopped, or has started again', () => {
  expect(believed({ endpoint: undefined })).toEqual([undefined]);
  expect(believed({ endpoint: restarted })).toMatchObject([restarted]);
});

it.each([
  [
    'the address of another host',
    { address: '10.1.0.3', endpoint: { ...restarted, addresses: ofThird.addresses } },
  ],
  [
    'the end of a container of another host',
    { address: '10.1.0.3', storedIds: ['third'], endpoint: undefined },
  ],
  ['an address that nobody has', { address: '10.1.0.9', endpoint: endpoint('new', 'h2', 9) }],
  ['the id of another endpoint', { endpoint: { ...restarted, id: 'third' } }],
  ['the MAC of another host', { endpoint: { ...restarted, mac: ofThird.mac } }],
])('ignores a claim to %s (P1)', (_, entry) => {
  expect(believed(entry)).toEqual([]);
});

it('takes no further addresses from a statement (P1)', () => {
  const more = {
    addresses: [...restarted.addresses, '10.1.0.9/24'],
    allowedAddresses: ['10.1.0.0/24'],
  };
  const [taken] = believed({ endpoint: { ...restarted, ...more } });
  expect(taken).toMatchObject({ addresses: restarted.addresses });
  expect(taken?.allowedAddresses).toBeUndefined();
});

it('prefers a share that has an endpoint which the sender does not know', () => {
  expect(believed({ storedIds: ['older'], endpoint: restarted }, false)).toEqual([]);
});

it.each([
  ['two restarts', { storedIds: ['between', 'new'], endpoint: restarted }],
  ['a new name', { endpoint: { ...ofSender, name: 'db' } }],
])('believes %s that the store already has, until its own share is as new (P4)', (_, entry) => {
  const reported = { ...entry, isAhead: false };
  expect(believed({ ...reported, reportedAt: 11 }, false)).toMatchObject([entry.endpoint]);
  expect(believed({ ...reported, reportedAt: 10 }, false)).toEqual([]);
});

it.each([
  [undefined, [{ networkId: 'n1', replaces: 'old' }]],
  [true, []],
])(
  'takes a container that is left out as stopped, unless the statement is partial: %s (P4)',
  (isPartial, corrections) => {
    const statement = { host: 'h2', networkId: 'n1', entries: [], isPartial };
    const trust = { isNewer: true, isRevived: false, revision: 10 };
    expect(new KnownNetwork(share, 'n1').correctionsBy(statement, trust)).toEqual(corrections);
  },
);
