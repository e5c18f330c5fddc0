import { expect, it } from '@jest/globals';
import { attachment, givenContainer } from '../../../test/given-container';
import type { Container } from '../container';
import { containerProblems } from './container-problems';

function codesOf(facts: Partial<Container>, leftGuests: Container[] = []): string[] {
  const place = { hostId: 'h1', network: 'web', leftGuests };
  return containerProblems(givenContainer(facts), attachment, place).map(({ code }) => code);
}
const proxy = 'HTTP_PROXY=http://user:secret@proxy.corp.example:3128/';

it.each([
  [[proxy], true],
  [[proxy.toLowerCase(), 'no_proxy=localhost, 127.0.0.1'], true],
  [[proxy, 'NO_PROXY=localhost,api'], false],
  [['http_proxy=http://squid:3128'], false],
  [['http_proxy=http://127.0.0.1:3128'], false],
  [['http_proxy=', 'https_proxy=http://proxy.corp.example'], false],
])('with %j, a proxy gets the requests for containers: %s', (env, isNamed) => {
  expect(codesOf({ env })).toEqual(isNamed ? ['proxy_in_the_way'] : []);
});

it('names a mounted resolv.conf', () => {
  expect(codesOf({ mounts: [{ Destination: '/etc/resolv.conf' }] })).toEqual(['resolver_replaced']);
  expect(codesOf({ mounts: [{ Destination: '/etc/hosts' }] })).toEqual([]);
});

it("names a member's setting for its pod", () => {
  const pod = { holderName: 'infra', members: [givenContainer({ env: [proxy] })] };
  expect(codesOf({ pod })).toEqual(['proxy_in_the_way']);
});

it('names an unusable name, a second name server, and a guest that has lost its network', () => {
  const attachments = [attachment, { network: 'own', networkId: null, hasRivalNameServer: true }];
  expect(codesOf({ name: '10', attachments }, [givenContainer({ name: 'guest' })])).toEqual([
    'name_unusable',
    'two_name_servers',
    'sidecar_left',
  ]);
});
