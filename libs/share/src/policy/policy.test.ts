// Rules: their text, their verdicts, and their place in shares. committed-state.test.ts has them in its random histories.

import { describe, expect, it } from '@jest/globals';
import { endpoint, host, ids, network, policy, ports } from '../../test/changes';
import { allowCommand, CommittedState, formatRulePort, parseRulePorts, parseRules } from '../index';
import { parseSelector, RuleIndex, ruleText, selectorKey, type Peer } from '../index';

describe('a selector', () => {
  it.each([
    [' Service = Web ', 'service=web'],
    ['web', 'service=web'],
    ['"service:shop_web"', 'service=shop_web'],
    ['label=tier=Front, name=DB.1,', 'name=db.1,label:tier=Front'],
    ['label:b,label: a = x y', 'label:a="x y",label:b'],
    ['label:"a=b"="1,\\"2\\"\\n"', 'label:"a=b"="1,\\"2\\"\\n"'],
    ['label:url=http://x/?a=b', 'label:url="http://x/?a=b"'],
    ['10.0.0.0/8', 'outside=10.0.0.0/8'],
    ['outside=2001:DB8::1', 'outside=2001:db8::1/128'],
    ['::/0', 'outside=::/0'],
    ['Outside', 'outside'],
    ['*', 'any'],
    ['HOST', 'host'],
    ['service=host', 'service=host'],
  ])('%s is %s, which reads the same again', (text, key) => {
    expect(selectorKey(parseSelector(text, 'from'))).toBe(key);
    expect(parseSelector(key, 'from')).toEqual(parseSelector(text, 'from'));
  });

  it.each([
    [' , ', 'expected service=NAME'],
    ['tier=front', 'write label:tier=front'],
    ['web,api', 'a rule for each'],
    ['any,label:a', 'a rule for each'],
    ['label:a=1,label:a=2', 'a rule for each'],
    ['service=', 'a name has only'],
    ['web*', 'a name has only'],
    ['label:', 'expected label:KEY'],
    ['label:tier=', 'the value is empty'],
    ['label:tier=""', 'the value is empty'],
    ['label:__proto__=x', 'expected label:KEY'],
    ['10.0.0.5/8', 'did you mean 10.0.0.0/8'],
    [[...'abcdefghi'].map((key) => `label:${key}`).join(), 'the limit is 8'],
  ])('%s is refused', (text, reason) => {
    expect(() => parseSelector(text, 'from')).toThrow(reason);
  });
});

describe('the ports of a rule', () => {
  it.each([
    [[5432, '80/TCP'], '80 5432'],
    [['udp:53, 8000 – 8009; icmp'], '8000-8009 53/udp icmp'],
    [['10-20', '15-30', '30', '31'], '10-30 31'],
    [['tcp', '1-65535/udp'], 'tcp udp'],
    [['TCP 5432', '53 udp', 'udp 60 - 69'], '5432 53/udp 60-69/udp'],
    [['80', 'udp'], '80 udp'],
    [['tcp, udp icmp'], 'tcp udp icmp'],
    [['Any'], undefined],
  ])('%j are %s', (texts, expected) => {
    expect(parseRulePorts(texts, 'ports')?.map(formatRulePort).join(' ')).toBe(expected);
  });

  it.each([
    [[], 'such as 5432'],
    [[' '], 'such as 5432'],
    [['8080:80'], "the container's port"],
    [['53/sctp'], 'such as 5432'],
    [['tcp', 5432], 'more than the ports beside it'],
    [['all udp'], 'more than the ports beside it'],
    [['53/tcp,udp'], 'write 53/udp for each port'],
    [['tcp 80 443'], 'for each port'],
    [['icmp 8'], 'all types of ICMP'],
    [['ping'], 'all types of ICMP'],
    [[0], 'from 1 to 65535'],
    [['90-80'], 'lowest port'],
    [Array.from({ length: 65 }, (_, at) => at + 1), 'the limit is 64'],
  ])('%j are refused', (texts, reason) => {
    expect(() => parseRulePorts(texts, 'ports')).toThrow(reason);
  });
});

describe('a list of rules', () => {
  const given = { from: 'web', to: 'db', ports: [5432] };

  it('names those without a name, and keeps the names that they had', () => {
    const rules = [given, given, { ...given, from: 'name=web' }, { from: '10.0.0.0/8', to: 'any' }];
    const names = ['10.0.0.0-8-to-any', 'web-to-db-5432', 'web-to-db-5432.2'];
    expect(parseRules(rules).map(({ name }) => name)).toEqual(names);
    expect(parseRules([given], parseRules([{ ...given, name: 'SQL' }]))[0]?.name).toBe('sql');
  });

  it.each([
    [{ ...given, name: 'A' }, 'rules.1.name'],
    [{ from: 'host', to: 'outside' }, 'rules.1.to'],
  ])('refuses %j', (rule, field) => {
    expect(() => parseRules([{ ...given, name: 'a' }, rule])).toThrow(
      expect.objectContaining({ field }),
    );
  });

  it('quotes labels in a command', () => {
    const [rule] = parseRules([{ ...given, from: "label:a=it's $x" }]).map(ruleText);
    expect(allowCommand('shop', rule!)).toBe(
      `skein policy allow shop --from 'label:a="it'\\''s $x"' --to service=db --port 5432`,
    );
  });
});

describe('the verdict', () => {
  const index = new RuleIndex(
    parseRules([
      { name: 'sql', from: 'web', to: 'db', ports: ['5432', '6000-6009/udp'] },
      { name: 'front', from: 'label:tier=front,label:team', to: 'name=cache' },
      { name: 'ping', from: 'any', to: 'any', ports: ['icmp'] },
      { name: 'lan', from: '192.168.0.0/16', to: 'web', ports: ['80'] },
      { name: 'out', from: 'web', to: 'outside', ports: ['tcp'] },
      { name: 'admin', from: 'host', to: 'db' },
    ]),
  );
  const of = (name: string, fields = {}): Peer => index.peerOf({ name, aliases: [], ...fields });
  const [web, db, cache] = [
    of('w1', { service: 'web' }),
    of('db'),
    of('c', { aliases: ['cache'] }),
  ];
  it.each<[Peer, Peer, string, number | undefined, string | undefined]>([
    [web, db, 'tcp', 5432, 'sql'],
    [db, web, 'tcp', 5432, undefined],
    [web, db, 'udp', 5432, undefined],
    [web, db, 'udp', 6009, 'sql'],
    [web, db, 'udp', 6010, undefined],
    [of('x', { shared: { aliases: ['web'] } }), db, 'tcp', 5432, 'sql'],
    [of('web', { service: 'other' }), db, 'tcp', 5432, undefined],
    [of('x', { labels: { tier: 'front', team: 'a' } }), cache, 'sctp', 1, 'front'],
    [of('x', { labels: { tier: 'front' } }), cache, 'tcp', 1, undefined],
    [db, web, 'icmp', undefined, 'ping'],
    [{ outside: '192.168.1.1' }, web, 'icmp', undefined, undefined],
    [{ outside: '192.168.1.1' }, web, 'tcp', 80, 'lan'],
    [{ outside: '192.169.1.1' }, web, 'tcp', 80, undefined],
    [web, { outside: '2001:db8::1' }, 'tcp', 443, 'out'],
    [web, { host: true }, 'tcp', 443, undefined],
    [{ host: true }, db, 'udp', 1, 'admin'],
    [{ host: 'h1', selectors: [] } as Peer, db, 'udp', 1, undefined],
  ])('from %j to %j, %s %s: %s', (from, to, protocol, port, name) => {
    expect(index.allowing({ from, to, protocol, port })?.name).toBe(name);
  });
});

describe('a share', () => {
  const features = ['ports', 'policy'];
  const rules = parseRules([
    { name: 'sql', from: 'web', to: 'db' },
    { name: 'public', from: 'outside', to: 'web' },
  ]);
  function stateOf(mode: 'allow' | 'deny'): CommittedState {
    const state = new CommittedState();
    state.apply([
      network('n', { policy: mode }),
      ...['h1', 'edge'].map((id) => host(id, { features })),
      host('older', { features: ['ports'] }),
      endpoint('a', 'n', 'h1', undefined, { service: 'web' }),
      ports('n/web', { protocol: 'tcp', port: 80, targetPort: 80 }),
      policy('n', ...rules),
    ]);
    return state;
  }

  it('has nothing of rules under allow', () => {
    expect(JSON.stringify(stateOf('allow').shareOf('h1'))).not.toMatch(/rules|selectors|policy/);
  });

  it('of an entry host has only the rules for the outside, and needs the feature', () => {
    const state = stateOf('deny');
    const share = state.shareOf('edge');
    expect([share.networks[0]?.policy, ids(share.rules)]).toEqual(['deny', ['n/public']]);
    expect(share.services?.[0]?.backends[0]?.selectors).toEqual(['service=web']);
    expect(state.shareOf('older').networks).toEqual([]);
  });

  it('changes only by the new rule and its endpoints, with 2,000 rules and 10,000 endpoints', () => {
    const state = stateOf('deny');
    const many = parseRules(
      Array.from({ length: 2_000 }, (_, at) => ({
        name: `r${at}`,
        from: `label:n=${at}`,
        to: 'db',
      })),
    );
    const endpoints = Array.from({ length: 10_000 }, (_, at) =>
      endpoint(`e${at}`, 'n', 'h1', undefined, { labels: { n: `${at % 5_000}` } }),
    );
    state.apply([...endpoints, policy('n', ...many.slice(1))]);
    const { put } = state.deltaOf('h1', state.apply([policy('n', ...many)]).get('h1')!);
    expect([ids(put.rules), ids(put.endpoints)]).toEqual([['n/r0'], ['e0', 'e5000']]);
  });
});
