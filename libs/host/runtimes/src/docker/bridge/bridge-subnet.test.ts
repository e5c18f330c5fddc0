import { expect, it } from '@jest/globals';
import type { EngineNetwork, NetworkObject } from '../plugin-core';
import { createBridgeApart } from './bridge-subnet';

interface Host {
  readonly pools?: { base: string; size: number }[];
  readonly routes?: string[];
  readonly existing?: string;
}

async function createdFor(subnets: string[], host: Host): Promise<(string | undefined)[]> {
  const { pools = [], routes = [], existing = 'bridge' } = host;
  const created: NetworkObject[] = [];
  const network = { name: existing, subnets: [{ cidr: '172.17.0.0/16' }] };
  const api = {
    createNetwork: async (object: object) => void created.push(object as NetworkObject),
  };
  await createBridgeApart(
    api,
    [network as unknown as EngineNetwork],
    pools,
    subnets,
    async () => routes,
  );
  return created.map(({ IPAM }) => IPAM.Config[0]?.Subnet);
}

it.each<[string[], Host, string[]]>([
  [['10.84.0.0/24', 'fd00::/64'], {}, []],
  [['172.18.0.0/16'], {}, ['172.19.0.0/16']],
  [['172.18.5.0/24'], { routes: ['172.19.3.0/24'] }, ['172.20.0.0/16']],
  [['172.16.0.0/12'], {}, ['192.168.0.0/20']],
  [['172.18.0.0/16'], { existing: 'docker_gwbridge' }, []],
  [['10.84.0.0/24'], { pools: [{ base: '10.84.0.0/16', size: 24 }] }, ['10.84.1.0/24']],
])("beside %j on a host with %j, Docker's bridge gets %j", async (subnets, host, created) => {
  expect(await createdFor(subnets, host)).toEqual(created);
});

it('says so if the pools have no free subnet', async () => {
  const pools = [{ base: '10.84.0.0/24', size: 24 }];
  await expect(createdFor(['10.84.0.0/16'], { pools })).rejects.toThrow('no free subnet');
});
