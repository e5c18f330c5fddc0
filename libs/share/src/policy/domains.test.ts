import { expect, it } from '@jest/globals';
import { isPublicAddress } from './domains';
import { fewerFlows, peerText, type Flow } from './flows';
import { selectorKey } from './policy';
import { unmatchedSelectors } from './policy-match';
import { parseRule, parseRules, parseSelector } from './policy-text';

it.each([
  ['domain=api.stripe.com', 'api.stripe.com'],
  [' Domain = API.Stripe.COM. ', 'api.stripe.com'],
  ['\uFEFFdomain:"api.stripe.com"\r\n', 'api.stripe.com'],
  ['domain=*.Debian.org', '*.debian.org'],
  ['domain=BÜCHER.example', 'xn--bcher-kva.example'],
  ['domain=*.例え。テスト', '*.xn--r8jz45g.xn--zckzah'],
  ['domain=_sip.my_host.example', '_sip.my_host.example'],
])('reads %j', (text, pattern) => {
  const key = selectorKey(parseSelector(text, 'to'));
  expect([key, selectorKey(parseSelector(key, 'to'))]).toEqual([`domain=${pattern}`, key]);
});

it.each([
  ['domain=https://API.stripe.com/v1?a=b', 'write domain=api.stripe.com, and --port 443'],
  ['http://deb.debian.org/debian', 'write domain=deb.debian.org, and --port 80'],
  ['domain=db.example.com:5432', 'write domain=db.example.com, and --port 5432'],
  ['*.debian.org', 'write domain=*.debian.org'],
  ['domain=.debian.org', 'write domain=*.debian.org'],
  ['domain=*', 'write outside'],
  ['domain=192.0.2.1', 'write outside=192.0.2.1'],
  ['domain=2001:db8::/32', 'write outside=2001:db8::/32'],
  ['domain=api.*.com', 'a star must be the whole first label'],
  ['domain=*stripe.com', 'a star must be the whole first label'],
  ['domain=a.com,b.com', 'write a rule for each'],
  ['domain=a.com,label:tier', 'write a rule for each'],
  ...[
    '',
    'stripe',
    'a..com',
    'a b.com',
    'a%2eb.com',
    '0x7f.1',
    '<b>.com',
    `${'a'.repeat(64)}.com`,
  ].map((name) => [`domain=${name}`, 'expected one name']),
  ['name=domain:a.com', 'a name has only'],
])('refuses %j', (text, advice) => {
  expect(() => parseSelector(text, 'to')).toThrow(advice);
});

it('takes a domain only as the target of endpoints', () => {
  expect(() => parseRule({ from: 'domain=a.com', to: 'web' })).toThrow('only be the target');
  for (const from of ['host', 'outside', 'via=forward'])
    expect(() => parseRule({ from, to: 'domain=a.com' })).toThrow('must select endpoints');
});

it('stores a domain as a name that no endpoint can have', () => {
  const rules = parseRules([{ from: 'any', to: 'domain=*.a.com', ports: [443] }]);
  expect(rules).toMatchObject([{ name: 'any-to-any.a.com-443', to: { name: 'domain:*.a.com' } }]);
  expect(unmatchedSelectors(rules, [])).toEqual([]);
});

it('tells public addresses from all others', () => {
  const open = ['198.51.100.1', '172.32.0.1', '2001:db8::1', '64:ff9b::c633:6401'];
  const closed =
    '10.0.0.1 172.31.0.1 192.168.1.1 100.100.100.200 169.254.169.254 127.0.0.1 0.0.0.0 246.0.0.1 224.0.0.1 168.63.129.16 ::1 fe80::1 fd00:ec2::254 ::ffff:a00:1 64:ff9b::a9fe:a9fe 2002:a00:1::';
  expect([...open, ...closed.split(' ')].filter(isPublicAddress)).toEqual(open);
});

it('keeps the name of a server with more addresses than a list of flows holds', () => {
  const flowTo = (name: string): Flow => ({
    from: { kind: 'endpoint', name: 'web' },
    to: { kind: 'outside', name, domain: 's3.test' },
    protocol: 'tcp',
    port: 443,
    verdict: 'allowed',
    count: 1,
    firstAt: 0,
    lastAt: 0,
  });
  const many = Array.from({ length: 5_000 }, (_, at) => `198.18.${at >> 8}.${at & 255}`);
  const { flows } = fewerFlows([...many, '10.0.0.1'].map(flowTo), 100);
  expect(flows.map(({ to, count }) => `${peerText(to)} ${count}`)).toEqual([
    'outside s3.test 5000',
    'outside s3.test at 10.0.0.1 1',
  ]);
});
