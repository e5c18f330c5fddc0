// The network objects for services of an engine in Swarm mode.

import { describe, expect, it } from '@jest/globals';
import type { WantedNetwork } from '../../containers/networks/declarations';
import { keptLabel } from '../../containers/networks/network-plan';
import type { EngineNetwork } from './network-objects';
import { planSwarmObjects, type SwarmEngine } from './swarm-objects';

const web: WantedNetwork = {
  id: 'n1',
  name: 'web',
  internal: true,
  labels: {},
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }],
};
const template: EngineNetwork = {
  id: 't1',
  name: 'web_config',
  driver: 'null',
  addressDriver: 'skein',
  internal: false,
  subnets: [{ cidr: '10.1.0.0/24' }],
  options: { net: 'n1' },
  labels: { [keptLabel]: 'n1' },
  configOnly: true,
};
/** As a manager lists it: its subnets and options are those of the template. */
const ofServices: EngineNetwork = {
  id: 's1',
  name: 'web_swarm',
  driver: 'skein-swarm:latest',
  addressDriver: '',
  internal: true,
  subnets: [],
  options: {},
  labels: {},
  configFrom: 'web_config',
};
const worker: SwarmEngine = { hasSwarmPlugin: true, isManager: false };
const manager: SwarmEngine = { hasSwarmPlugin: true, isManager: true };
const plan = (wanted: WantedNetwork[], found: EngineNetwork[], engine: SwarmEngine) =>
  planSwarmObjects(wanted, found, engine);

describe('network objects for services', () => {
  it('are a template on each engine, and on managers the network that is created from it', () => {
    const options = { Driver: 'skein', Options: { net: 'n1' } };
    const create = {
      Name: 'web_config',
      ConfigOnly: true,
      Internal: false,
      ...options,
      IPAM: { ...options, Config: [{ Subnet: '10.1.0.0/24', Gateway: '10.1.0.1' }] },
    };
    expect(plan([web], [], worker)).toMatchObject([{ create }]);
    const network = {
      Name: 'web_swarm',
      CheckDuplicate: true,
      Driver: 'skein-swarm:latest',
      Scope: 'swarm',
      Internal: true,
      ConfigFrom: { Network: 'web_config' },
    };
    const [first, second, ...more] = plan([web], [], manager);
    expect([first, more]).toMatchObject([{ create }, []]);
    // The engine refuses any option that the template has.
    expect(second?.create).toEqual(network);
  });

  it('do not change while they match the network', () => {
    expect(plan([web], [template], worker)).toEqual([]);
    expect(plan([web], [template, ofServices], manager)).toEqual([]);
  });

  it('get a new template when the subnets change', () => {
    const subnets = [...web.subnets, { cidr: '10.2.0.0/24', gateway: '10.2.0.1', reserved: {} }];
    expect(plan([{ ...web, subnets }], [template, ofServices], manager)).toMatchObject([
      { remove: 't1', create: { Name: 'web_config' } },
    ]);
  });

  it.each([
    ['a manager first removes the network, so that a failed removal is repeated', manager, 's1'],
    ['a worker removes its template', worker, 't1'],
    ['an engine without the plugin does too', { ...manager, hasSwarmPlugin: false }, 't1'],
  ])('of a deleted network: %s', (_what, engine, remove) => {
    expect(plan([], [template, ofServices], engine)).toMatchObject([{ remove }]);
  });

  it('of users are not touched, and engines without the plugin get none', () => {
    const users = { ...template, labels: {} };
    expect(plan([], [users], manager)).toEqual([]);
    expect(plan([web], [], { hasSwarmPlugin: false, isManager: true })).toEqual([]);
  });
});
