import { expect, it } from '@jest/globals';
import packet, { type Answer } from 'dns-packet';
import { lookupsIn } from './lookups';

const a = (name: string, data = '198.18.0.1'): Answer => ({ type: 'A', name, data });
const cname = (name: string, data: string): Answer => ({ type: 'CNAME', name, data });
const srv = (name: string, target: string): Answer => ({
  type: 'SRV',
  name,
  data: { target, port: 80 },
});
const https = { type: 'UNKNOWN_65', name: 'a.test', data: Buffer.from('\0\0\x03cdn\x04test\0') };

it.each<[string, question: string, answers: Answer[], additionals: Answer[], string[]]>([
  [
    'a chain of CNAMEs in any order and case, and no other records',
    'API.test AAAA',
    [
      a('unrelated.test'),
      { type: 'AAAA', name: 'EDGE.test', data: '2001:db8:0:0:0:0:0:1' },
      cname('cdn.test', 'edge.test'),
      cname('api.test', 'CDN.test'),
    ],
    [a('api.test')],
    ['api.test AAAA 2001:db8::1', 'api.test CNAME edge.test'],
  ],
  [
    'a loop',
    'a.test A',
    [cname('a.test', 'b.test'), cname('b.test', 'a.test')],
    [],
    ['a.test CNAME b.test'],
  ],
  [
    'an SRV record, also for the name of its service',
    '_http._tcp.a.test SRV',
    [srv('_http._tcp.a.test', 'CDN.test'), srv('_http._tcp.b.test', 'other.test')],
    [a('cdn.test'), a('other.test', '198.18.0.66')],
    ['_http._tcp.a.test SRV cdn.test,198.18.0.1', 'a.test SRV cdn.test,198.18.0.1'],
  ],
  [
    'an address of a name with an underscore',
    '_x.a.test A',
    [a('_x.a.test')],
    [],
    ['_x.a.test A 198.18.0.1'],
  ],
  [
    'an MX record',
    'a.test MX',
    [{ type: 'MX', name: 'a.test', data: { exchange: 'mx.test' } }],
    [],
    ['a.test MX mx.test'],
  ],
  ['an HTTPS record', 'a.test UNKNOWN_65', [https as Answer], [], ['a.test UNKNOWN_65 cdn.test']],
  ['no PTR record', 'a.test PTR', [{ type: 'PTR', name: 'a.test', data: 'b.test' }], [], []],
  [
    'no server that is an address or a pattern',
    'a.test SRV',
    [srv('a.test', '198.18.0.1'), srv('a.test', '*.test')],
    [],
    [],
  ],
  ['no name that is a pattern', '*.test A', [a('*.test')], [], []],
  ['no name that is other text', '<b>.test A', [a('<b>.test')], [], []],
])('follows %s', (_, question, answers, additionals, expected) => {
  const [name = '', type = ''] = question.split(' ');
  const found = lookupsIn(packet.encode({ type: 'response', answers, additionals }), {
    name,
    type,
  });
  const lines = found.map(
    (one) => `${one.name} ${one.type} ${one.targets.map(({ target }) => target).join()}`,
  );
  expect(lines).toEqual(expected);
});
