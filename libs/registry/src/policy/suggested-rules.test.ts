import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { parseRules, RuleIndex, ruleText } from '@skein/share';
import type { Flow, FlowPeer, Peer, PolicyRule, SelectedFacts } from '@skein/share';
import { FlowJudge } from './flow-judge';
import { endedNames, suggestedRules } from './suggested-rules';
import { toCalledServices } from './called-services';
import { unevenMembers } from './uneven-members';

fc.configureGlobal({ seed: 1 });

const endpoint = (name: string, service?: string, more = {}): SelectedFacts => ({
  name,
  aliases: [],
  service,
  ...more,
});
const endpoints = [
  endpoint('web-1', 'web', { labels: { tier: 'front' } }),
  endpoint('web-2', 'web', { labels: { tier: 'front' } }),
  endpoint('db-1', 'db'),
  endpoint('old-db-1', 'old-db', { aliases: ['db'] }),
  endpoint('backup'),
  endpoint('cron', undefined, { aliases: ['web', 'backup'] }),
];

function peer(text: string): FlowPeer {
  if (text === 'host') return { kind: 'host', name: text };
  if (/^224\./.test(text)) return { kind: 'multicast', name: text };
  if (/[.:]/.test(text)) return { kind: 'outside', name: text };
  return { kind: 'endpoint', name: text, service: /^(.*)-\d+$/.exec(text)?.[1] };
}

/** As `web-1 db-1 5432/tcp`. */
function flow(text: string): Flow {
  const [from = '', to = '', way = ''] = text.split(' ');
  const [protocol = '', port] = way.split('/').reverse();
  return {
    from: peer(from),
    to: peer(to),
    protocol,
    ...(port && { port: Number(port) }),
    verdict: 'allowed',
    count: 1,
    firstAt: 0,
    lastAt: 0,
  };
}

const rulesOf = (...texts: string[]): PolicyRule[] =>
  parseRules(
    texts.map((text) => {
      const [from = '', to = '', ports = 'any'] = text.split(' ');
      return { from, to, ports: [ports] };
    }),
  );

const suggested = (flows: string[], existing: string[] = []): string[] =>
  suggestedRules(flows.map(flow), rulesOf(...existing), endpoints)
    .map(ruleText)
    .map(({ from, to, ports }) => `${from} ${to} ${ports ?? 'any'}`);

const outside = (count: number, text: (address: string) => string): string[] =>
  Array.from({ length: count }, (_, at) => text(`203.0.113.${at + 1}`));

it('a rule for another name of its address allows a flow, which still gets its own rule', () => {
  const seen = flow('web-1 198.18.0.1 443/tcp');
  const named = { ...seen, to: { ...seen.to, domain: 'b.test', otherDomains: ['a.test'] } };
  const rules = rulesOf('web domain=a.test');
  expect(new FlowJudge(rules, endpoints).ruleOf(named)).toBe(rules[0]);
  expect(suggestedRules([named], rules, endpoints).map(ruleText)).toMatchObject([
    { to: 'domain=b.test' },
  ]);
});

it('names the containers in new rules that have ended and have no service', () => {
  const flows = ['eager_wu', 'backup', 'worker-7'].map((name) => flow(`${name} db-1 5432/tcp`));
  expect(endedNames(suggestedRules(flows, [], endpoints), endpoints)).toEqual(['eager_wu']);
});

describe('suggested rules', () => {
  it.each<[string, string[], string[], string[]]>([
    [
      'join the replicas of a service, also those that are gone',
      ['web-1 db-1 5432/tcp', 'web-2 db-1 5432/tcp', 'web-9 db-7 5432/tcp'],
      [],
      ['service=web service=db 5432'],
    ],
    [
      'have all ports of a pair, adjacent ones as a range',
      ['81/tcp', '80/tcp', '82/udp', '443/tcp', 'icmp'].map((way) => `backup web-1 ${way}`),
      [],
      ['name=backup service=web 80-81,443,82/udp,icmp'],
    ],
    [
      'have one rule for the outside clients of both families',
      [...outside(20, (client) => `${client} web-1 80/tcp`), '2001:db8::1 web-2 80/tcp'],
      [],
      ['outside service=web 80'],
    ],
    [
      'name a few outside servers, and not many',
      [...outside(4, (server) => `web-1 ${server} 443/tcp`), 'web-1 192.0.2.25 25/tcp'],
      [],
      ['service=web outside=192.0.2.25/32 25', 'service=web outside 443'],
    ],
    [
      'leave out what a rule allows by label, also for a replica that is gone',
      ['web-9 db-1 5432/tcp', 'web-1 db-1 6432/tcp'],
      ['label:tier=front db 5432'],
      ['service=web service=db 6432'],
    ],
    [
      'leave out what another one allows through an alias',
      ['web-1 db-1 5432/tcp', 'web-1 old-db-1 5432/tcp'],
      [],
      ['service=web service=db 5432'],
    ],
    [
      'know hosts, multicast and other protocols',
      ['host web-1 80/tcp', 'backup 224.0.0.251 5353/udp', 'web-1 db-1 132'],
      [],
      ['name=backup any 5353/udp', 'host service=web 80', 'service=web service=db any'],
    ],
  ])('%s', (_, flows, existing, expected) => {
    expect(suggested(flows, existing)).toEqual(expected);
  });

  it('have nothing for an address that nobody held', () => {
    const unknown = { ...flow('web-1 db-1 80/tcp'), to: { kind: 'unknown', name: '10.0.0.9' } };
    expect(suggestedRules([unknown as Flow], [], endpoints)).toEqual([]);
  });

  it('can be applied, with 30,000 flows of 1,000 services and more ports than a rule takes', () => {
    const flows = Array.from({ length: 30_000 }, (_, at) =>
      flow(`s${at % 1_000}-${at} db-1 ${at % 1_000 === 0 ? 80 : 5432}/tcp`),
    );
    flows.push(...Array.from({ length: 100 }, (_, at) => flow(`backup db-1 ${2 + at * 2}/tcp`)));
    const rules = suggestedRules(flows, [], endpoints);
    expect(rules).toHaveLength(1_002);
    expect(parseRules(rules.map(ruleText))).toEqual(rules);
  });

  it('allow every flow, none of them is needless, and they open no unused port', async () => {
    const inside = fc.constantFrom(...endpoints.map(({ name }) => name));
    const other = fc.constantFrom('host', '2001:db8::1', ...outside(6, String));
    const pair = fc.oneof(
      fc.tuple(inside, inside),
      fc.tuple(inside, other),
      fc.tuple(other, inside),
    );
    const way = fc.constantFrom('80/tcp', '81/tcp', '83/tcp', '80/udp', 'icmp');
    const flows = fc.array(
      fc.tuple(pair, way).map((parts) => flow(parts.flat().join(' '))),
      { maxLength: 60, size: 'max' },
    );
    const existing = fc.subarray([
      ...['label:tier=front db 80', 'name=web-1 any icmp', 'backup outside'],
      ...['203.0.113.0/30 web 80-81', 'any name=db-1 81'],
    ]);
    const isAllowed = (rules: readonly PolicyRule[], { from, to, protocol, port }: Flow) => {
      const side = ({ kind, name }: FlowPeer): Peer => {
        const facts = endpoints.find((each) => each.name === name);
        if (facts !== undefined) return new RuleIndex(rules).peerOf(facts);
        return kind === 'host' ? { host: true } : { outside: name };
      };
      return (
        new RuleIndex(rules).allowing({ from: side(from), to: side(to), protocol, port }) !==
        undefined
      );
    };
    await fc.assert(
      fc.property(flows, existing, (seen, texts) => {
        const before = rulesOf(...texts);
        const added = suggestedRules(seen, before, endpoints);
        const all = [...before, ...added];
        expect(parseRules(all.map(ruleText))).toHaveLength(all.length);
        expect(seen.filter((each) => !isAllowed(all, each))).toEqual([]);
        for (const rule of added) {
          const others = all.filter((each) => each !== rule);
          expect(seen.some((each) => !isAllowed(others, each))).toBe(true);
        }
        expect(
          seen.filter((each) => isAllowed(added, { ...each, protocol: 'tcp', port: 82 })),
        ).toEqual([]);
        expect(suggestedRules(seen, all, endpoints)).toEqual([]);
      }),
    );
  });
});

describe('for the members of a cluster', () => {
  const members = [1, 2, 3].map((n) => endpoint(`pg${n}-1`, `pg${n}`, { aliases: ['primary'] }));
  const all = [...endpoints, ...members];

  it('names the alias that a client or a published port has used, and only that', () => {
    const flows = ['web-1 pg2-1', 'web-1 db-1', 'backup pg2-1', '192.0.2.1 pg2-1'].map((ends) =>
      flow(`${ends} 5432/tcp`),
    );
    const called = [
      { ...flow('web-2 x 5432/tcp'), to: { kind: 'service', name: 'primary' } } as const,
    ];
    const published = [
      { name: 'primary', ports: [{ protocol: 'tcp', port: 1, targetPort: 5432 } as const] },
    ];
    const rules = suggestedRules(toCalledServices(flows, { called, published }, all), [], all);
    expect(
      rules
        .map(ruleText)
        .map(({ from, to }) => `${from} ${to}`)
        .sort(),
    ).toEqual([
      'name=backup service=pg2',
      'outside service=primary',
      'service=web service=db',
      'service=web service=primary',
    ]);
  });

  it.each([
    [['pg1 pg2 5432', 'pg3 pg2 5432'], [['pg1', 'pg2', 'pg3']]],
    [['primary primary 5432', 'web pg1 8008'], [['pg1', 'pg2', 'pg3']]],
    [['primary primary 5432', 'web primary 5432'], []],
  ])('the rules %j treat %j unevenly', (texts, groups) => {
    expect(unevenMembers(rulesOf(...texts), all)).toEqual(groups);
  });
});

it.each<[string[], string[]]>([
  [[1, 2, 3, 4, 5].map((last) => `api.test 198.18.0.${last}`), ['domain=api.test']],
  [
    ['a.test 198.18.0.1', 'b.test 198.18.0.1'],
    ['domain=a.test', 'domain=b.test'],
  ],
  [
    ['api.test 198.18.0.1', ' 198.18.0.1'],
    ['outside=198.18.0.1/32', 'domain=api.test'],
  ],
  [['db.corp.test 192.168.0.5'], ['outside=192.168.0.5/32']],
  [['a.test\n-to:any 198.18.0.1'], ['outside=198.18.0.1/32']],
  [Array.from({ length: 101 }, (_, at) => `hook${at}.test 198.18.0.${at}`), ['outside']],
])('suggests the names that a client has looked up, case %#', (lookups, expected) => {
  const flows = lookups.map((text) => {
    const [domain, address] = text.split(' ');
    const seen = flow(`web-1 ${address} 443/tcp`);
    return { ...seen, to: { ...seen.to, domain: domain || undefined } };
  });
  expect(suggestedRules(flows, [], endpoints).map((rule) => ruleText(rule).to)).toEqual(expected);
});
