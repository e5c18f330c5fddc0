import { expect, it } from '@jest/globals';
import { egressRouteTo, type EgressRoutes } from './egress-routes';

const viaH1 = { hosts: ['h1'] };
const ofWeb = { ...viaH1, from: ['service=web'] };
const both = { '0.0.0.0/0': viaH1, '::/0': viaH1 };

it.each<[string, EgressRoutes, string, string[] | undefined]>([
  ['IPv6 under a default route of IPv4', { '0.0.0.0/0': viaH1 }, '2001:db8::1', []],
  ['IPv4 under a default route of IPv6', { '::/0': viaH1 }, '192.0.2.1', []],
  ['IPv6 with a route of its own', both, '2001:db8::1', ['h1']],
  ['IPv6 whose route is for others', { ...both, '::/0': ofWeb }, '2001:db8::1', []],
  ['IPv6 if the default route is for others', { '0.0.0.0/0': ofWeb }, '2001:db8::1', undefined],
  ['IPv6 beside a narrow route', { '192.0.2.0/24': viaH1 }, '2001:db8::1', undefined],
  ['the metadata service of AWS over IPv6', both, 'fd00:ec2::254', undefined],
  ['the metadata service of Azure', both, '168.63.129.16', undefined],
])('the egress hosts of %s', (_title, egressRoutes, address, hosts) => {
  expect(egressRouteTo({ egressRoutes }, address, ['service=db'])?.[1].hosts).toEqual(hosts);
});
