// The nftables rules that are written, and the parser for their output. test/kernel checks their effect.

import { describe, expect, it } from '@jest/globals';
import { isSameSource, sourceOf } from '@skein/vxlan';
import { MemberFilter } from './member-filter';
import { filterOfPort, parseFilter, sharedFilter, withoutPort } from './source-filter';
import { hooks, underlayRules } from './underlay-rules';

const source = sourceOf('v0123456789ab', '02:42:0a:01:00:05', ['10.1.0.5', 'fd00:1::5']);
const port = filterOfPort(source);

/** The script as nftables 1.0.6 prints it back. */
function printed(script: string): string {
  const chains = script
    .split('\n')
    .filter((line) => line.startsWith('add rule'))
    .map((line) => line.split(' ').slice(4));
  const names = [...new Set(chains.map(([name]) => name))];
  return [
    'table bridge other {',
    '\tchain c {',
    '\t\taccept comment "somebody else’s"',
    '\t}',
    '}',
    'table netdev skein-sources {',
    '\tcounter spoofed {',
    '\t\tpackets 12 bytes 800',
    '\t}',
    '',
    '\tchain empty {',
    '\t}',
    '',
    ...names.flatMap((name) => [
      `\tchain ${name} {`,
      ...(name === source.port || name === 'vxlan0'
        ? [`\t\ttype filter hook ingress device "${name}" priority -200; policy accept;`]
        : []),
      ...chains.filter(([of]) => of === name).map((words) => `\t\t${words.slice(1).join(' ')}`),
      '\t}',
    ]),
    '}',
  ].join('\n');
}

describe('filter of sources', () => {
  it('is parsed to what was written', () => {
    const found = parseFilter(printed(`${sharedFilter(1450)}\n${port}`));
    expect(found).toMatchObject({ mtu: 1450, dropped: 12 });
    expect([...(found?.sources ?? [])]).toEqual([[source.port, source]]);
  });

  it('is undefined if there is no table', () => {
    expect(parseFilter('')).toBeUndefined();
    expect(parseFilter('table bridge skein-guard {\n}')).toBeUndefined();
  });

  it('is incomplete if any rule is missing', () => {
    const lines = printed(sharedFilter(1450)).split('\n');
    const rules = lines.flatMap((line, at) => (/mtu 1450|hook ingress/.test(line) ? [at] : []));
    expect(rules).toHaveLength(10);
    for (const gone of rules) {
      const rest = lines.filter((_, at) => at !== gone).join('\n');
      expect([gone, parseFilter(rest)?.mtu]).toEqual([gone, null]);
    }
  });

  it('does not include a port if a rule or the hook is missing, or rules are in another order', () => {
    const lines = printed(`${sharedFilter(1450)}\n${port}`).split('\n');
    const rules = lines.flatMap((line, at) => (/ of 02:|device "v0/.test(line) ? [at] : []));
    expect(rules.length).toBeGreaterThan(8);
    const isThere = (some: readonly string[]) => {
      const found = parseFilter(some.join('\n'))?.sources.get(source.port);
      return found !== undefined && isSameSource(found, source);
    };
    for (const gone of rules) {
      expect([gone, isThere(lines.filter((_, at) => at !== gone))]).toEqual([gone, false]);
    }
    const first = rules[1] ?? 0;
    const swapped = lines.with(first, lines[first + 1]!).with(first + 1, lines[first]!);
    expect([isThere(lines), isThere(swapped)]).toEqual([true, false]);
    const elsewhere = lines.map((line) => line.replace('device "v0', 'device "v9'));
    expect(isThere(elsewhere)).toBe(false);
  });

  it('replaces the rules of a port, whether it has any or not', () => {
    const [first, second, third, fourth] = port.split('\n');
    const chain = `chain netdev skein-sources ${source.port}`;
    expect([first, second, third]).toEqual([`add ${chain}`, `flush ${chain}`, `delete ${chain}`]);
    expect(fourth).toContain(`add ${chain} { type filter hook ingress device "${source.port}"`);
    expect(withoutPort(source.port).split('\n')).toEqual([first, second, third]);
  });

  it('fits into the comment of a rule', () => {
    const longest = 'fd00:1111:2222:3333:4444:5555:6666:7777';
    const long = filterOfPort(sourceOf(source.port, source.mac, [longest]));
    const comments = [...long.matchAll(/comment "([^"]*)"/g)].map(([, text = '']) => text.length);
    expect(Math.max(...comments)).toBeLessThan(128);
  });

  it('rejects text that nftables would treat as commands', () => {
    const odds = [{ port: 'x" }; flush ruleset' }, { mac: '}' }, { addresses: ['1.2.3.4 }'] }];
    for (const odd of odds) expect(() => filterOfPort({ ...source, ...odd })).toThrow();
    expect(() => withoutPort('x; flush ruleset')).toThrow();
  });
});

describe('filter of members', () => {
  const filter = new MemberFilter('skein-');
  /** As nftables prints the rules of one network. */
  const network = (vni: number) => [
    `\tchain vni${vni} {`,
    ...[0, 1, 2].map((index) => `\t\taccept comment "vni ${vni} ${index}"`),
    '\t}',
  ];
  const text = [
    'table inet skein-members {',
    '\tcounter strangers {',
    '\t\tpackets 3 bytes 150',
    '\t}',
    '\tcounter from-100-c0000202 {',
    '\t\tpackets 12 bytes 3400',
    '\t}',
    '\tmap version4-100 {',
    '\t\ttype ipv4_addr : counter',
    '\t\telements = { 192.0.2.2 : "from-100-c0000202",',
    '\t\t\t     192.0.2.3 : "from-100-c0000203" }',
    '\t}',
    '\tmap version6-100 {',
    '\t\ttype ipv6_addr : counter',
    '\t}',
    '\tmap version6-70000 {',
    '\t\ttype ipv6_addr : counter',
    '\t\telements = { 2001:db8::2 : "from-70000-20010db8000000000000000000000002" }',
    '\t}',
    '\tset peers4 {',
    '\t\telements = { 192.0.2.1, 192.0.2.2,',
    '\t\t\t     192.0.2.3 }',
    '\t}',
    ...Object.keys(hooks).flatMap((hook) => [
      `\tchain ${hook} {`,
      `\t\ttype filter hook ${hook} priority raw; policy accept;`,
      '\t}',
    ]),
    ...underlayRules('192.0.2.1', 4789).map((_, at) => `\t\taccept comment "192.0.2.1 4789 ${at}"`),
    '\tchain vxlan {',
    '\t\t@th,96,24 vmap { 0x64 : goto vni100, 0x11170 : goto vni70000 } comment "networks"',
    '\t}',
    '\t\t@th,96,24 { 0x64, 0x11170 } drop comment "own networks"',
    ...network(100),
    ...network(70_000),
    '}',
  ];

  it('is parsed to port, networks and members', () => {
    expect(filter.parse(text.join('\n'))).toEqual({
      vxlanPort: 4789,
      local: '192.0.2.1',
      vnis: new Set([100, 70_000]),
      members: new Set(['100 192.0.2.2', '100 192.0.2.3', '70000 2001:db8::2']),
      peers: new Set(['192.0.2.1', '192.0.2.2', '192.0.2.3']),
      dropped: 3,
    });
    expect(new MemberFilter('other-').parse(text.join('\n'))).toBeNull();
  });

  it('returns the traffic from each member', () => {
    expect(filter.received(text.join('\n'))).toEqual(
      new Map([['100 192.0.2.2', { frames: 12, bytes: 3_400 }]]),
    );
  });

  it('is incomplete without a rule or hook, or with a wrong counter name', () => {
    const needed = text.flatMap((line, at) => (/ hook |4789|networks/.test(line) ? [at] : []));
    expect(needed).toHaveLength(20);
    for (const gone of needed) {
      const rest = text.filter((_, at) => at !== gone).join('\n');
      expect([gone, filter.parse(rest)?.vxlanPort]).toEqual([gone, null]);
    }
    const other = text.join('\n').replace(': "from-100-c0000203"', ': "mine"');
    expect(filter.parse(other)?.vxlanPort).toBeNull();
  });

  it('does not include a network if one of its rules is missing', () => {
    const rules = text.flatMap((line, at) => (line.includes('"vni 100 ') ? [at] : []));
    expect(rules).toHaveLength(3);
    for (const gone of rules) {
      const rest = text.filter((_, at) => at !== gone).join('\n');
      expect(filter.parse(rest)).toMatchObject({ vxlanPort: 4789, vnis: new Set([70_000]) });
    }
  });

  it('deletes the rules of a network after the last reference to them', () => {
    const vnis = new Set([7]);
    const lines = filter
      .script([
        { kind: 'vni', action: 'remove', vni: 100, vnis, reason: '' },
        { kind: 'member', action: 'remove', member: '100 192.0.2.2', reason: '' },
      ])
      .split('\n');
    const at = (start: string) => lines.findIndex((line) => line.startsWith(start));
    const order = [
      at('delete element inet skein-members version4-100'),
      at('add rule inet skein-members vxlan @th,96,24 vmap { 7 : goto vni7 }'),
      at('delete chain inet skein-members vni100'),
    ];
    expect(order).not.toContain(-1);
    expect(order).toEqual(order.toSorted((one, other) => one - other));
  });
});
