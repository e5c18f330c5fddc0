import { expect, it } from '@jest/globals';
import type { ShareEndpoint } from '@skein/contracts';
import { queryFor } from '@skein/names';
import packet, { type Answer } from 'dns-packet';
import { PolicyUpstream, type PolicyUpstreamOptions } from './policy-upstream';
import type { Upstream } from './responder';

const serverFailed = 2;
const answering = (answers: Answer[], flags = 0): Upstream => ({
  ask: async () => packet.encode({ type: 'response', flags, answers }),
});
const serverWith = (data: string): Upstream =>
  answering(
    ['api.test', 'other.test', '*.test', '<b>.test'].map((name) => ({ type: 'A', name, data })),
  );
const ofHost = serverWith('198.18.0.1');
const forged = serverWith('198.18.0.66');
const container = { ...forged, askFromHost: ofHost.ask.bind(ofHost), isAskedFromHost: false };

/** Returns what the network has learned by the time at which the container gets its answer. */
async function learned(name: string, options: Partial<PolicyUpstreamOptions>): Promise<string[]> {
  const lines: string[] = [];
  const domains: PolicyUpstreamOptions['learners'][number]['domains'] = {
    hasRuleFor: (asked) => asked === 'api.test',
    learn: async (_, { addresses, isTrusted }) => {
      for (let turn = 0; turn < 20; turn += 1) await Promise.resolve();
      lines.push(...addresses.map(({ address }) => (isTrusted ? address : `untrusted ${address}`)));
    },
  };
  const learners = [{ domains, endpoint: {} as ShareEndpoint }];
  await new PolicyUpstream({ learners, ofHost, own: undefined, ...options }).ask(
    queryFor(name, 'A'),
    'datagram',
  );
  return [...lines];
}

it.each<[string, string, Partial<PolicyUpstreamOptions>, string[]]>([
  ['API.test', 'the host', {}, ['198.18.0.1']],
  ['other.test', 'the host', {}, ['198.18.0.1']],
  ['api.test', 'Docker', { engine: forged }, ['198.18.0.1']],
  ['other.test', 'Docker', { engine: forged }, ['untrusted 198.18.0.66']],
  [
    'other.test',
    'a Docker that cannot forward',
    { engine: answering([], serverFailed) },
    ['untrusted 198.18.0.1'],
  ],
  ['api.test', 'a container', { own: container }, ['198.18.0.1']],
  ['other.test', 'a container', { own: container }, ['untrusted 198.18.0.66']],
  ['*.test', 'the host', {}, []],
  ['<b>.test', 'the host', {}, []],
])('learns %s with %s as name server', async (name, _server, options, expected) => {
  expect(await learned(name, options)).toEqual(expected);
});

it('follows a chain of CNAMEs in any order and case, and no other records', async () => {
  const answers: Answer[] = [
    { type: 'A', name: 'unrelated.test', data: '198.18.0.66' },
    { type: 'AAAA', name: 'EDGE.test', data: '2001:db8:0:0:0:0:0:1' },
    { type: 'CNAME', name: 'edge.test', data: 'api.test' },
    { type: 'CNAME', name: 'cdn.test', data: 'edge.test' },
    { type: 'CNAME', name: 'api.test', data: 'CDN.test' },
  ];
  expect(await learned('api.test', { ofHost: answering(answers) })).toEqual(['2001:db8::1']);
});
