import { expect, it } from '@jest/globals';
import { mappedPortFindings } from './mapped-port-checks';

const ports = { 'skein.ports': '8080:80/tcp' };
const endpoints = [
  { name: 'web', labels: ports, container: { runtime: 'docker', id: 'a' } },
  { name: 'db', labels: {}, container: { runtime: 'docker', id: 'b' } },
  { name: 'pod', labels: ports, container: { runtime: 'podman', id: 'c' } },
] as Parameters<typeof mappedPortFindings>[1];
const network = { name: 'shop', internal: false, outbound: true };

it.each([
  [{}, '--confined'],
  [{ policy: 'audit' }, '--confined'],
  [{ outbound: false }, '--confined --outbound'],
] as const)("names Docker's containers with -p in a network with %j", (options, flags) => {
  const pattern = new RegExp(`-p \\(web\\) .*\`skein network update shop ${flags}\`$`);
  expect(mappedPortFindings({ ...network, ...options }, endpoints)).toMatchObject([
    { state: 'warning', detail: expect.stringMatching(pattern) },
  ]);
});

it.each([{ confined: true }, { internal: true }, { policy: 'deny' }] as const)(
  'says nothing of a network with %j',
  (options) => expect(mappedPortFindings({ ...network, ...options }, endpoints)).toEqual([]),
);

it('says nothing without such containers', () => {
  expect(mappedPortFindings(network, endpoints.slice(1))).toEqual([]);
});
