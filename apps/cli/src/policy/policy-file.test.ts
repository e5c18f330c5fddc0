import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from '@jest/globals';
import { SkeinError } from '@skein/errors';
import { parseRules, policyFileText, ruleText } from '@skein/share';
import { readPolicyFile } from './policy-file';

const folder = mkdtempSync(join(tmpdir(), 'skein-policy-'));
afterAll(() => rmSync(folder, { recursive: true }));

function open(content: string | Buffer) {
  writeFileSync(join(folder, 'rules'), content);
  return readPolicyFile(join(folder, 'rules'), 'shop');
}
const read = (content: string | Buffer) => parseRules(open(content).rules).map(ruleText);

const rule = { name: 'sql', from: 'service=web,label:v=1.10', to: 'service=no', ports: ['5432'] };
const yaml = policyFileText([rule]);
const start = 'rules:\n  - from: web\n';

describe('a file of rules', () => {
  it.each<[string, string | Buffer]>([
    ['an export', yaml],
    ['a file from Windows', Buffer.from(`\ufeff${yaml.replaceAll('\n', '\r\n')}\x1a`, 'utf16le')],
    ['text from a web page', `\`\`\`yaml\n${yaml.replaceAll(' ', '\u00a0')}\`\`\`\n`],
    ['JSON with a comment', `// Of the shop.\n${JSON.stringify([rule])}`],
    ['JSON with tabs', JSON.stringify([{ ...rule, ports: [5432] }], null, '\t')],
    [
      'the output of list',
      JSON.stringify({ network: 'a', policy: 'deny', revision: 1, unmatched: [], rules: [rule] }),
    ],
    ['several documents', `---\n# none\n---\nrules: []\n---\n${yaml}`],
    [
      'maps and other spellings',
      'Rules:\n- {Name: SQL, from: {service: web, label: {v: 1.10}}, to: no, port: 5432}',
    ],
    [
      'anchors',
      `x-db: &db {to: no, ports: [1]}\nrules:\n- {<<: *db, name: sql, from: '${rule.from}', ports: 5432}`,
    ],
    [
      'several merged maps, of which the first wins',
      `x-a: &a {ports: TCP 5432}\nx-b: &b {to: no, ports: any}\nrules:\n- {<<: [*a, *b], name: sql, from: '${rule.from}'}`,
    ],
  ])('may be %s', (_name, content) => {
    expect(read(content)).toEqual([rule]);
  });

  it('is the same after an export, with 2,000 rules and any text in labels', () => {
    const values = ['a: b', '#', '"', "'", 'null', 'ü\n', '[x]', '*a', '\\', '\u2028'];
    const rules = parseRules(
      Array.from({ length: 2_000 }, (_, at) => ({
        name: at === 0 ? 'null' : `${at}`,
        from: `label:k=${JSON.stringify(values[at % values.length])}`,
        to: ['2001:db8::/32', 'any', 'db'][at % 3] as string,
        ports: at % 2 === 0 ? undefined : ['53/udp', 'icmp', '1-9'],
      })),
    ).map(ruleText);
    expect(read(policyFileText(rules))).toEqual(rules);
  });

  it.each([
    ['# nothing\n', 'is empty; to delete all rules'],
    ['rules:\n', 'line 1: Expected `rules:` and a list'],
    [start, 'line 2: The rule lacks `to`'],
    [`${start}    to: db\n    ports:\n`, 'line 4: A value is missing'],
    [`${start}    to: db\n    ports: []\n`, 'line 4: Invalid port'],
    [`${start}    to: db\n    prots: 80\n`, 'line 4: Unknown key `prots`'],
    [`${start}    to: db\n    from: api\n`, 'line 4: `from` is given twice'],
    [`${start}    to: [a, b]\n`, 'line 3: A rule has one selector'],
    [`${start}    to: {}\n`, 'line 3: Invalid selector'],
    [`${start}    to: {service: db, labels: {}}\n`, 'line 3: Expected at least one label'],
    [`${start}    to: tier=back\n`, 'line 3: Invalid selector'],
    [`${start}\tto: db\n`, 'line 3: Invalid YAML or JSON'],
    [`${start}    to: *db\n`, 'line 3: The anchor &db is not defined'],
    [`${start}    to: db\n    ports:\n    - 80\n      - 443\n`, 'line 5: The value continues'],
    [`${start}    to: db\n    ports: [tcp, 5432]\n`, 'line 4: Invalid port'],
    [`${start}    to: db\n    ports: ! 22\n`, 'line 4: The file has no tags and no negation'],
    [`${start}    to: {labels: {tier: ''}}\n`, 'line 3: A value is missing'],
    [`${start}    <<: {to: db}\n    <<: {to: any}\n`, 'line 4: `<<` is given twice'],
    [`${start}    <<: [{to: db}, ports]\n`, 'line 3: `<<` merges only maps'],
    ['rules:\n- &a {<<: *a}', 'line 2: Maps are merged'],
    [`${yaml}${yaml.slice(7)}`, 'line 6: Invalid name'],
    [`policy: deny\n${yaml}`, 'line 1: A file has only rules'],
    ['{"rules": [\n{"from": "a" "to": "b"}]}', 'line 2: Invalid YAML or JSON'],
    ['- {from: a, to: b}\n'.repeat(2_001), 'line 2001: A network has at most 2,000 rules'],
  ])('is refused with its line, case %#', (content, message) => {
    expect(() => read(content)).toThrow(message);
  });

  it("adds the line to the registry's error", () => {
    const error = new SkeinError('invalid_request', 'No', { field: 'rules.0.to' });
    expect(() => open(yaml).located(error)).toThrow('line 4: No');
  });
});
