// A small share for tests: the network `web` with endpoint `a` on this host, h1, and `b` on h2.

import type { OverlayEndpoint, OverlaySettings, OverlayShare } from '../src';

export { sampleChanges } from '../src/sample-host';

export const settings: OverlaySettings = {
  self: 'h1',
  vtep: '192.0.2.1',
  vxlanPort: 4_789,
  netnsPrefix: 'sk-',
  hasProbes: true,
  anycast: ['169.254.83.107/32'],
};
export const hosts = [1, 2, 3].map((at) => ({ id: `h${at}`, vtep: `192.0.2.${at}` }));
export const web: OverlayShare['networks'][number] = {
  id: 'web',
  vni: 100,
  mtu: 1_450,
  subnets: [{ cidr: '10.1.0.0/16', gateway: '10.1.0.1' }],
};

/** The endpoint with this number, which decides its address and MAC. */
export function endpoint(
  at: number,
  host: string,
  more: Partial<OverlayEndpoint> = {},
): OverlayEndpoint {
  const bytes = [at >> 8, at & 255];
  const mac = `02:42:0a:01:${bytes.map((byte) => byte.toString(16).padStart(2, '0')).join(':')}`;
  return {
    id: `e${at}`,
    networkId: 'web',
    host,
    mac,
    addresses: [`10.1.${bytes.join('.')}/16`],
    ...more,
  };
}

export const a = endpoint(5, 'h1', { sandbox: { netns: '/run/netns/a' } });
export const b = endpoint(6, 'h2');
export const share: OverlayShare = { hosts, networks: [web], endpoints: [a, b] };
