// Digests of random shares.

import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { diff } from '../test/delta';
import { canonicalJson, digestOf, KeptShare } from './index';
import { endpointJson, hashEndpoint, hashText } from './digest';
import type { Share } from './index';

fc.configureGlobal({ seed: 1 });

const id = fc.constantFrom('a', 'b', 'c', 'd', 'e');
const shares: fc.Arbitrary<Share> = fc.record({
  hosts: fc.uniqueArray(
    fc.record({ id, vtep: fc.constantFrom('192.0.2.1', '192.0.2.2'), live: fc.boolean() }),
    { selector: (host) => host.id },
  ),
  networks: fc.uniqueArray(
    fc.record({
      id,
      name: fc.constantFrom('web', 'db'),
      vni: fc.integer({ min: 1, max: 3 }),
      mtu: fc.constantFrom(1450, 1400),
      internal: fc.boolean(),
      subnets: fc.constant([{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }]),
    }),
    { selector: (network) => network.id },
  ),
  endpoints: fc.uniqueArray(
    fc.record({
      id,
      networkId: id,
      host: id,
      name: fc.constantFrom('x', 'y'),
      aliases: fc.array(fc.constantFrom('p', 'q'), { maxLength: 2 }),
      addresses: fc.constantFrom(['10.1.0.2/24'], ['10.1.0.3/24']),
      mac: fc.constant('02:42:0a:01:00:02'),
    }),
    { selector: (endpoint) => endpoint.id },
  ),
});

function sorted(share: Share): string {
  const byId = (a: { id: string }, b: { id: string }) => (a.id < b.id ? -1 : 1);
  return canonicalJson({
    hosts: share.hosts.toSorted(byId),
    networks: share.networks.toSorted(byId),
    endpoints: share.endpoints.toSorted(byId),
  });
}

describe('digest', () => {
  it('is equal only for equal shares', async () => {
    await fc.assert(
      fc.property(shares, shares, (one, other) => {
        expect(digestOf(one) === digestOf(other)).toBe(sorted(one) === sorted(other));
      }),
      { numRuns: 500 },
    );
  });

  it('does not depend on the order of items', async () => {
    await fc.assert(
      fc.property(shares, (share) => {
        const reversed: Share = {
          hosts: share.hosts.toReversed(),
          networks: share.networks.toReversed(),
          endpoints: share.endpoints.toReversed(),
        };
        expect(digestOf(reversed)).toBe(digestOf(share));
      }),
    );
  });

  it('is the one that an agent of 0.2.0 computes, which hashes the fields that it does not know', () => {
    const service = { id: 'a/app', networkId: 'a', name: 'app', addresses: [], backends: [] };
    const network = { id: 'a', name: 'web', vni: 1, mtu: 1450, internal: false, subnets: [] };
    const share: Share = {
      hosts: [],
      networks: [{ ...network, drainedHosts: ['h2'] }],
      endpoints: [],
      services: [{ ...service, backendHosts: ['h1'], onlyOf: { project: 'p', service: 'app' } }],
    };
    expect(digestOf(share)).toBe('7c83bc5c6376dab6');
  });

  it('has no collision among twenty thousand endpoints that differ in one address', () => {
    const digests = new Set<string>();
    for (let index = 0; index < 20_000; index += 1) {
      const address = `10.1.${index >> 8}.${index & 255}/16`;
      const endpoint = {
        id: `endpoint-${index}`,
        networkId: 'n',
        host: 'h',
        name: `ep-${index}`,
        aliases: [],
        addresses: [address],
        mac: '02:42:0a:01:00:02',
      };
      digests.add(digestOf({ hosts: [], networks: [], endpoints: [endpoint] }));
    }
    expect(digests.size).toBe(20_000);
  });

  it('counts participation only if a host joins or leaves a network', async () => {
    const [first] = (await fc.sample(shares, { numRuns: 50 })).flatMap(
      ({ endpoints }) => endpoints,
    );
    const only = { ...first!, id: 'e1', networkId: 'a', host: 'b' };
    const kept = new KeptShare({ hosts: [], networks: [], endpoints: [only] });
    const changed = (endpoint: typeof only): boolean => {
      const { participation } = kept;
      const none = { hosts: [], networks: [], endpoints: [] };
      kept.apply({ put: { ...none, endpoints: [endpoint] }, removed: none });
      return kept.participation !== participation;
    };
    expect(changed({ ...only, name: 'renamed' })).toBe(false);
    expect(changed({ ...only, host: 'c' })).toBe(true);
  });

  it('is the same after deltas as when calculated again', async () => {
    await fc.assert(
      fc.property(fc.array(shares, { maxLength: 6 }), (steps) => {
        const kept = new KeptShare();
        for (const next of steps) {
          kept.apply(diff(kept.toShare(), next));
          expect(kept.digest).toBe(digestOf(next));
          expect(sorted(kept.toShare())).toBe(sorted(next));
        }
      }),
    );
  });
});

describe('endpointJson', () => {
  it('returns the canonical JSON of any endpoint', async () => {
    const [endpoint] = (await fc.sample(shares, { numRuns: 50 })).flatMap(
      ({ endpoints }) => endpoints,
    );
    const more = [
      {},
      { service: 's' },
      { sandbox: { netns: '/run/netns/a' } },
      { sandbox: { netns: '/run/netns/a', interface: 'eth1' }, service: 's' },
      { engine: 'docker' as const },
    ];
    for (const fields of more) {
      const item = { ...endpoint!, ...fields };
      expect(endpointJson(item)).toBe(canonicalJson(item));
    }
  });

  it('gives the same hash as the faster calculation', async () => {
    const [endpoint] = (await fc.sample(shares, { numRuns: 50 })).flatMap(
      ({ endpoints }) => endpoints,
    );
    const plain = { ...endpoint!, addresses: ['10.1.0.2/16'], aliases: [], name: 'a' };
    const more = [
      {},
      { service: 's' },
      { sandbox: { netns: '/run/netns/a' } },
      { engine: 'docker' as const },
      { aliases: ['b'] },
      { addresses: [] },
      { addresses: ['10.1.0.2/16', 'fd00::2/64'] },
      { addresses: ['fd00::2/64'] },
      ...['a"b', 'a\\b', 'ä', '\n'].map((name) => ({ name })),
    ];
    for (const fields of more) {
      const item = { ...plain, ...fields };
      expect(hashEndpoint(item)).toEqual(hashText(`endpoint${canonicalJson(item)}`));
    }
  });
});
