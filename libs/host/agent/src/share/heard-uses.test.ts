// What a host believes of the statements of another host, and for how long.

import { beforeEach, describe, expect, it } from '@jest/globals';
import type { Share, ShareEndpoint, ShareNetwork, ShareService } from '@skein/contracts';
import type { Stamp } from '@skein/share';
import { CurrentShare } from './current-share';
import { ShareIntake } from './share-intake';
import { HeardUses } from './heard-uses';
import type { Entry, Objection } from './statement';

const stamp = (version: number, grant = 'old'): Stamp => ({ grant, version, writer: 'a' });
const endpoint = (id: string, host: string, last: number): ShareEndpoint => ({
  id,
  networkId: 'n1',
  host,
  name: id,
  aliases: [],
  addresses: [`10.1.0.${last}/24`],
  mac: `02:00:00:00:00:0${last}`,
  use: stamp(2, id),
});
const ofSender = endpoint('old', 'h2', 2);
const ofThird = endpoint('third', 'h3', 3);
const restarted = { ...ofSender, id: 'new' };
const subnets = [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }];
const network: ShareNetwork = {
  id: 'n1',
  name: 'web',
  vni: 1,
  mtu: 1_450,
  internal: false,
  subnets,
};

let heard: HeardUses;
let current: CurrentShare;

function commit(more: Partial<Share> = {}): void {
  current.committed.restore({
    hosts: [],
    networks: [network],
    endpoints: [ofSender, ofThird],
    ...more,
  });
  current.advance();
}

/** By default, the entry tells of a restart. Null leaves it out. */
function tell(entry: Partial<Entry> | null, isPartial = false): Objection[] {
  const entries = entry
    ? [{ address: '10.1.0.2', stamp: stamp(4), endpoint: restarted, ...entry }]
    : [];
  const objections = heard.hear({
    host: 'h2',
    networkId: 'n1',
    entries,
    objections: [],
    isPartial,
  });
  current.advance();
  return objections;
}

const ids = (): string[] => current.share.endpoints.map(({ id }) => id).sort();

beforeEach(() => {
  const committed = new ShareIntake();
  heard = new HeardUses({ committed, saved: [], mailbox: { post: () => undefined } });
  current = new CurrentShare(committed, [heard]);
  commit();
});

it('believes a stop and a restart, but not the stop again when that arrives late', () => {
  const stop = { stamp: stamp(3), endpoint: undefined };
  tell(stop);
  expect(ids()).toEqual(['third']);
  tell({});
  expect(tell(stop)).toEqual([{ address: '10.1.0.2', stamp: stamp(4) }]);
  expect(ids()).toEqual(['new', 'third']);
});

it('does not take an omission for a stop, and asks about it (P4)', () => {
  expect(tell(null)).toEqual([{ address: '10.1.0.2', stamp: stamp(2) }]);
  expect(ids()).toEqual(['old', 'third']);
});

it.each<[string, ShareEndpoint[], number]>([
  ['keeps it under an older share', [{ ...ofSender, use: stamp(3), isKept: true }], 1],
  ['forgets it when the share has its version', [{ ...restarted, use: stamp(4) }], 0],
  ['forgets it when the grant has ended', [], 0],
  ['forgets it if another host has the grant', [{ ...ofSender, host: 'h3' }], 0],
  ['forgets it under a new grant', [endpoint('next', 'h2', 2)], 0],
])('hears of a restart, and %s', (_, endpoints, count) => {
  tell({});
  commit({ endpoints: [...endpoints, ofThird] });
  expect(heard.all).toHaveLength(count);
});

it.each([
  ['keeps a use while the store has an older one (P4)', 2, 'new'],
  ['forgets a use if the store has a newer one', 5, 'next'],
])('learns late of the grant that the sender knows, and %s', (_, version, id) => {
  tell({ ownStamp: stamp(4, 'next') });
  commit({ endpoints: [{ ...endpoint('next', 'h2', 2), use: stamp(version, 'next') }] });
  expect(ids()).toEqual([id]);
});

it.each<[string, Partial<Entry>]>([
  [
    'the address of another host',
    { address: '10.1.0.3', stamp: stamp(4, 'third'), endpoint: endpoint('new', 'h2', 3) },
  ],
  ['an address that nobody has', { address: '10.1.0.9', endpoint: endpoint('new', 'h2', 9) }],
  ['the id of another endpoint', { endpoint: { ...restarted, id: 'third' } }],
  ['the MAC of another host', { endpoint: { ...restarted, mac: ofThird.mac } }],
])('ignores an entry with %s (P1)', (_, entry) => {
  expect(tell(entry).map(({ address }) => address)).not.toContain('10.1.0.3');
  expect(current.share.endpoints.filter(({ id }) => id !== 'old')).toEqual([ofThird]);
});

it('takes no further addresses but the floating ones that the sender holds (P1)', () => {
  commit({ endpoints: [{ ...ofSender, allowedAddresses: ['10.1.0.100'] }] });
  const addresses = [...restarted.addresses, '10.1.0.9/24'];
  const allowedAddresses = ['10.1.0.0/24', '10.1.0.100', '10.1.0.101'];
  tell({ endpoint: { ...restarted, addresses, allowedAddresses } });
  expect(current.endpoint('new')).toMatchObject({
    addresses: restarted.addresses,
    allowedAddresses: ['10.1.0.100'],
  });
});

it('ignores a statement that was made for a host without endpoints (P4)', () => {
  tell({ endpoint: undefined }, true);
  expect(ids()).toEqual(['old', 'third']);
});

it('routes through the container that has the name of the router', () => {
  commit({ networks: [{ ...network, routers: { '192.168.7.0/24': 'vpn' } }] });
  tell({ endpoint: { ...restarted, name: 'vpn' } });
  expect(current.share.networks[0]?.routes).toEqual([
    { prefix: '192.168.7.0/24', gateway: '10.1.0.2' },
  ]);
});

describe.each([
  ['a host with endpoints', false],
  ['a host that only publishes ports', true],
])('%s derives the states of backends', (_, isEntry) => {
  function states(drained: ShareEndpoint, entry: Partial<Entry>): object {
    const backends = [ofSender, ofThird].map(({ id: endpointId, host, mac, addresses }) => ({
      endpointId,
      host,
      mac,
      addresses: addresses.map((text) => text.replace('/24', '')),
      state: host === drained.host ? ('draining' as const) : ('serving' as const),
    }));
    const service: ShareService = {
      id: 'n1/api',
      networkId: 'n1',
      name: 'api',
      addresses: [],
      backends,
      backendHosts: ['h2', 'h3'],
      standby: [drained.id],
      grants: { '10.1.0.2': { host: 'h2', use: stamp(2) } },
    };
    const networks = [{ ...network, drainedHosts: [drained.host] }];
    commit({ networks, services: [service], ...(isEntry && { endpoints: [] }) });
    tell({ services: ['api'], ...entry }, isEntry);
    const derived = current.share.services?.[0]?.backends ?? [];
    return Object.fromEntries(derived.map(({ endpointId, state }) => [endpointId, state]));
  }

  it('so that a drain holds for a sender that has missed it', () => {
    expect(states(ofSender, {})).toEqual({ new: 'draining', third: 'serving' });
  });

  it('so that a drained backend serves when the last other one stops', () => {
    expect(states(ofThird, { endpoint: undefined })).toEqual({ third: 'serving' });
  });
});
