// Random calls in random order: each is answered, and no address is allocated twice. When the engine has deleted its endpoints, the
// search for orphans releases everything that is left.

import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { findOrphans } from './orphans';
import { isMethod, readCall, requestSchemas, type Method } from './protocol';
import { addressRequest, macOf, SimulatedRegistry } from '../../../test/simulated-registry';

/** Its calls create an endpoint again with other values, while its first attach is unfinished. */
const seed = 254_571_330;
const pools = ['n1/10.1.0.0/24', 'n2/10.2.0.0/24', 'n2/fd00:2::/64', 'n9/10.9.0.0/24', ''];
const methods = Object.keys(requestSchemas) as Method[];
const plain = ['10.1.0.2', '10.1.0.3', '10.2.0.2', 'fd00:2::2', '10.1.0.1', '10.9.0.1', ''];

const endpointId = fc.constantFrom('e1', 'e2', 'e3', 'stranger');
const networkId = fc.constantFrom('net1', 'net2', 'unknown');
const mac = fc.integer({ min: 1, max: 3 }).map(macOf);
const sensible = fc.oneof(
  fc
    .record({ pool: fc.constantFrom(...pools), mac, address: fc.constantFrom(...plain) })
    .map(
      ({ pool, mac: own, address }) =>
        ['IpamDriver.RequestAddress', addressRequest(pool, own, address)] as const,
    ),
  fc
    .record({ PoolID: fc.constantFrom(...pools), Address: fc.constantFrom(...plain) })
    .map((body) => ['IpamDriver.ReleaseAddress', body] as const),
  fc
    .record({
      NetworkID: networkId,
      EndpointID: endpointId,
      address: fc.constantFrom(...plain),
      mac,
    })
    .map(
      ({ address, mac: own, ...ids }) =>
        [
          'NetworkDriver.CreateEndpoint',
          { ...ids, Interface: { Address: address, MacAddress: own } },
        ] as const,
    ),
  fc
    .record({
      method: fc.constantFrom<Method>(
        'NetworkDriver.Join',
        'NetworkDriver.Leave',
        'NetworkDriver.DeleteEndpoint',
      ),
      body: fc.record({
        NetworkID: networkId,
        EndpointID: endpointId,
        SandboxKey: fc.constantFrom('/s/1', '/s/2'),
      }),
    })
    .map(({ method, body }) => [method, body] as const),
  fc.constant(['restart', {}] as const),
  fc.constant(['end while attaching', {}] as const),
);

function open(): SimulatedRegistry {
  const registry = new SimulatedRegistry();
  for (const [id, net] of [
    ['net1', 'web'],
    ['net2', 'dual'],
  ] as const) {
    registry.plugin.pluginState.bindings.set(id, {
      network: registry.find(net)!.id,
      claims: false,
    });
  }
  return registry;
}

describe('the plugin core', () => {
  it('answers any body of any method with a reply or a typed refusal', async () => {
    const body = fc.oneof(fc.jsonValue(), fc.object()).map((value) => JSON.stringify(value));
    await fc.assert(
      fc.property(fc.constantFrom(...methods), fc.oneof(body, fc.string()), (method, text) => {
        const read = readCall(method, text);
        if (!read.ok) return expect(read.field).not.toBe('');
        const answer = open().call(method, read.call.body);
        if (typeof answer === 'string') expect(answer).toMatch(/^[a-z_]+: /);
        return undefined;
      }),
      { numRuns: 500, seed },
    );
  });

  it('does not accept inherited property names as methods', () => {
    expect(['toString', '__proto__', 'NetworkDriver.Nothing'].filter(isMethod)).toEqual([]);
  });

  it('allocates no address twice and leaks none', async () => {
    await fc.assert(
      fc.property(fc.array(sensible, { maxLength: 40 }), (calls) => {
        const registry = open();
        for (const [method, body] of calls) {
          if (method === 'restart') registry.restart();
          else if (method === 'end while attaching') registry.isEnding = true;
          else registry.call(method, body);
          const addresses = [...registry.endpoints.values()].flatMap((each) =>
            each.addresses.map((text) => `${each.network} ${text}`),
          );
          expect(new Set(addresses).size).toBe(addresses.length);
          const bound = [...registry.plugin.pluginState.holds.values()].flatMap(
            ({ engineId }) => engineId ?? [],
          );
          expect(new Set(bound).size).toBe(bound.length);
          // The registry and the plugin's state contain the same endpoints.
          expect([...registry.plugin.pluginState.holds.keys()].sort()).toEqual(
            [...registry.endpoints.keys()].sort(),
          );
        }
        expect(leftAfterCleanup(registry)).toEqual([]);
      }),
      { numRuns: 300, seed },
    );
  });
});

/** Endpoints that are left when the engine has deleted its own and the orphans are released. */
function leftAfterCleanup(registry: SimulatedRegistry): string[] {
  for (const id of ['e1', 'e2', 'e3']) {
    registry.call('NetworkDriver.DeleteEndpoint', { NetworkID: 'net1', EndpointID: id });
  }
  const committed = [...registry.endpoints.values()].map(({ id, network }) => ({
    id,
    networkId: network,
    mac: '',
  }));
  const { holds } = registry.plugin.pluginState;
  for (const { id } of findOrphans({
    holds,
    committed,
    engineIds: new Set(),
    unknownMacs: new Set(),
  })) {
    registry.endpoints.delete(id);
    registry.plugin.detached(id);
  }
  return [...registry.endpoints.keys(), ...registry.plugin.pluginState.holds.keys()];
}
