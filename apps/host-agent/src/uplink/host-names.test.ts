import { expect, it } from '@jest/globals';
import type { ShareNetwork } from '@skein/contracts';
import { hiddenNetworks } from './host-names';

const network = (name: string, vni: number, cidr: string, hostAccess = true): ShareNetwork => ({
  id: name,
  name,
  vni,
  mtu: 1_450,
  internal: false,
  hostAccess,
  subnets: [{ cidr, gateway: '', reserved: {} }],
});

it('of overlapping networks with host access, only the one with the lowest VNI has names on the host', () => {
  const hidden = hiddenNetworks([
    network('inner', 300, '10.1.2.0/24'),
    network('web', 200, '10.1.0.0/16'),
    network('closed', 100, '10.0.0.0/8', false),
    network('apart', 400, 'fd00::/64'),
  ]);
  expect([...hidden].map((pair) => pair.map(({ name }) => name))).toEqual([['inner', 'web']]);
});
