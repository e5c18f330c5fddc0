// A network with all features, and one call for each kind of address. Each call has a port of its own, so that the rule for one allows no other.

import { underlayAddress } from '@skein/local-cluster';

export const learningNetwork = {
  name: 'full',
  subnets: [{ cidr: '10.84.0.0/24' }, { cidr: 'fd84::/64' }],
  services: 'vip',
  multicast: true,
  outbound: true,
  hostAccess: true,
  allowsAddressLabels: true,
  onHostLoss: 'fence',
  flows: true,
};
export const learningRoutes = { '198.51.100.0/24': 'vpn' };

export interface Member {
  readonly host: string;
  /** The end of its addresses. */
  readonly number: number;
  readonly mac?: string;
  readonly service?: string;
  readonly allowedAddresses?: readonly string[];
  /** Further addresses that it has. */
  readonly holds?: readonly string[];
}

const floating = ['10.84.0.100', 'fd84::100'];
export const members: Readonly<Record<string, Member>> = {
  'web-1': { host: 'h1', number: 11, service: 'web' },
  'web-2': { host: 'h2', number: 12, service: 'web' },
  /** The filter lets only the link-local address of its MAC pass. */
  db: { host: 'h1', number: 13, mac: '02:00:00:00:00:13', holds: ['fe80::ff:fe00:13/64'] },
  'lb-1': { host: 'h1', number: 14, service: 'lb', allowedAddresses: floating },
  'lb-2': { host: 'h2', number: 15, service: 'lb', allowedAddresses: floating, holds: floating },
  left: { host: 'h1', number: 16, allowedAddresses: ['10.84.0.101'] },
  right: { host: 'h2', number: 17, allowedAddresses: ['10.84.0.101'], holds: ['10.84.0.101'] },
  vpn: { host: 'h2', number: 18, holds: ['198.51.100.1'] },
  nat: { host: 'h1', number: 19, allowedAddresses: ['203.0.113.7'], holds: ['203.0.113.7'] },
  /** The only one of its host. It is replaced between the audit and `deny`. */
  job: { host: 'h3', number: 20 },
};

/** What members run once they are attached. */
export const ownRoutes = ['db', 'web-2'].map((name) => ({
  name,
  argv: 'ip route add 203.0.113.7 via 10.84.0.19'.split(' '),
}));

export interface LearningCall {
  readonly kind: string;
  /** A member, `host` or `outside`. */
  readonly from: string;
  /** The members that answer, or `outside`. */
  readonly to: readonly string[];
  readonly address: string;
  readonly port: number;
  readonly protocol: 'tcp' | 'udp' | 'icmp';
  readonly source?: string;
  readonly isToGroup?: boolean;
  /** Hosts publish the port. */
  readonly isPublished?: boolean;
  /** The reason with which `suggest` must leave it out. */
  readonly leftOut?: string;
}

type Row = [kind: string, from: string, to: string, address: string, more?: Partial<LearningCall>];
const firstPort = 7_001;

/** `web`: the addresses of that service. */
export function learningCalls([web4 = '', web6 = '']: readonly string[]): LearningCall[] {
  const hostAddress = (number: number): string => underlayAddress.replace(/\d+$/, `${number}`);
  const udp = { protocol: 'udp' } as const;
  const group = (source: string) => ({ ...udp, isToGroup: true, source });
  const linkLocal = group('fe80::ff:fe00:13%eth0');
  const [published, web] = [{ isPublished: true }, 'web-1 web-2'];
  const rows: Row[] = [
    ['same host', 'web-1', 'db', '10.84.0.13'],
    ['other host', 'web-2', 'db', '10.84.0.13', udp],
    ['IPv6', 'web-2', 'db', 'fd84::13'],
    ['ICMP', 'db', 'vpn', '10.84.0.18', { protocol: 'icmp' }],
    ['ICMPv6', 'nat', 'vpn', 'fd84::18', { protocol: 'icmp' }],
    ['service address', 'db', web, web4],
    ['IPv6 service address', 'db', web, web6, udp],
    ['own service', 'web-1', web, web4],
    ['published port', 'outside', web, hostAddress(1), published],
    ['published port of a third host', 'outside', web, hostAddress(3), { ...published, ...udp }],
    ['published port from inside', 'db', web, hostAddress(2), published],
    ['published port of the own host', 'db', web, hostAddress(1), published],
    ['published port on loopback', 'host', web, '127.0.0.1', published],
    ['host access', 'host', 'vpn', '10.84.0.18'],
    ['host access by IPv6', 'host', 'db', 'fd84::13'],
    ['host access to a service', 'host', web, web4],
    ['own host', 'db', 'host', hostAddress(1)],
    ['gateway', 'db', '', '10.84.0.1', { protocol: 'icmp' }],
    ['outbound', 'web-2', 'outside', underlayAddress],
    ['outbound UDP', 'db', 'outside', underlayAddress, udp],
    ['to a floating address', 'db', 'lb-2', '10.84.0.100'],
    ['to a floating IPv6 address', 'db', 'lb-2', 'fd84::100'],
    ['from a floating address', 'lb-2', 'db', '10.84.0.13', { source: '10.84.0.100' }],
    [
      'floating address without a service',
      'db',
      'right',
      '10.84.0.101',
      { leftOut: 'floating_address' },
    ],
    ['to a routed address', 'db', 'vpn', '198.51.100.1'],
    ['from a routed address', 'vpn', 'db', '10.84.0.13', { source: '198.51.100.1' }],
    ['from an allowed address', 'nat', 'db', '10.84.0.13', { source: '203.0.113.7' }],
    ['to an allowed address', 'web-2', 'nat', '203.0.113.7', { leftOut: 'no_route' }],
    ['multicast', 'db', 'vpn', '224.0.0.1', group('10.84.0.13')],
    ['IPv6 multicast', 'db', 'vpn', 'ff02::1', group('fd84::13')],
    ['broadcast', 'db', 'vpn', '10.84.0.255', group('10.84.0.13')],
    ['limited broadcast', 'db', 'vpn', '255.255.255.255', group('10.84.0.13')],
    // Node cannot read a datagram from a link of another namespace, so nobody listens.
    ['link-local source', 'db', '', 'ff02::1', { ...linkLocal, leftOut: 'link_local' }],
    ['from a container that is gone', 'job', 'db', '10.84.0.13'],
    ['to a container that is gone', 'db', 'job', '10.84.0.20'],
    ['outbound from a container that is gone', 'job', 'outside', underlayAddress],
  ];
  return rows.map(([kind, from, to, address, more], at) => {
    return {
      kind,
      from,
      to: to.split(' ').filter(Boolean),
      address,
      port: firstPort + at,
      protocol: 'tcp',
      ...more,
    };
  });
}
