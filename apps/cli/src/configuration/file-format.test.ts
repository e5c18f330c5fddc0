import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { parse } from 'yaml';
import * as z from 'zod';
import { fileFormat, readConfiguration } from './file-format';
import { yamlText } from './yaml-text';

const folder = mkdtempSync(join(tmpdir(), 'skein-configuration-'));
afterAll(() => rmSync(folder, { recursive: true }));

function read(content: string | Buffer) {
  writeFileSync(join(folder, 'file'), content);
  return fileFormat.write(readConfiguration(join(folder, 'file')).wanted) as object;
}

const data = {
  networks: {
    'shop-web': {
      subnets: ['10.1.0.0/24'],
      'host-access': false,
      policy: 'deny',
      'declared-services': { web: { publish: ['80:8080/tcp'] } },
    },
  },
};
const yaml = yamlText(data);

it.each<[string, string | Buffer]>([
  ['an export', yaml],
  ['a file from Windows', Buffer.from(`\ufeff${yaml.replaceAll('\n', '\r\n')}`, 'utf16le')],
  ['text from a web page', `\`\`\`yaml\n${yaml.replaceAll(' ', '\u00a0')}\n\`\`\`\n`],
  ['JSON with tabs', JSON.stringify({ $schema: 'skein.schema.json', ...data }, null, '\t')],
  [
    'other spellings and a merge',
    `x-closed: &closed {Policy: DENY, hostAccess: off}
Networks:
  Shop_Web: {<<: *closed, subnet: 10.1.0.0/24, declared_services: {WEB: {publish: '80:8080'}}}`,
  ],
])('reads %s', (_name, content) => {
  expect(read(content)).toEqual(data);
});

it.each([
  [
    'networks:\n  a:\n    polcy: deny',
    'line 3: Unknown key `polcy`: the nearest valid one is `policy`',
  ],
  ['netwroks: {}', 'line 1: Unknown key `netwroks`: the nearest valid one is `networks`'],
  ['networks:\n  a:\n    policy:', 'line 3: A value is missing'],
  ['networks:\n  a:\n    policy: denied', 'line 3: Expected allow or audit or deny'],
  ['networks:\n  a:\n    encrypted: ture', 'line 3: Expected true or false'],
  ['networks:\n  a:\n    rules:', 'line 3: Expected `rules:` and a list of rules, or `rules: []`'],
  ['networks:\n  a:\n    labels:', 'line 3: Expected a map, or `{}` for none'],
  ['networks:\n  a:\n    mtu: 100', "line 3: Invalid value '100'"],
  ['networks:\n  a:\n    subnets: 10.1.0.5/24', 'line 3: '],
  [
    'networks:\n  a:\n    services: {web: {}}',
    'line 3: A list of services goes under `declared-services`',
  ],
  ['networks:\n  a_b: {}\n  a-b: {}', 'line 3: `a-b` is given twice'],
  ['networks: {}\n---\nhosts: {}', 'line 3: Expected one document'],
  [`networks:\n  ${'['.repeat(1_000_000)}`, 'line 2: The limit is 32 levels of nesting'],
  [`#${' '.repeat(4 * 1_024 * 1_024)}`, 'is larger than the limit of 4 MiB'],
])('refuses a file with its line and cause, case %#', (content, message) => {
  expect(() => read(content)).toThrow(message);
});

it('exports any text of a label so that it and other parsers read it back', async () => {
  const parts = [...': -#"\'\\\n\u00a0\u2028\x7f,1e0x', '<<', '//', '```', 'null', 'no'];
  const text = fc.string({ unit: fc.constantFrom(...parts), minLength: 1, maxLength: 4 });
  const property = fc.property(text, text, (name, value) => {
    const file = { networks: { a: { labels: { [name]: value } } } };
    expect(read(yamlText(file))).toEqual(file);
    expect(parse(yamlText(file))).toEqual(file);
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

it('has a JSON Schema that accepts the examples, and refuses a wrong key or value', () => {
  const schema = z.fromJSONSchema(fileFormat.schema as never);
  const root = new URL('../../../..', import.meta.url).pathname;
  const guide = readFileSync(join(root, 'docs/guides/configuration-file.md'), 'utf8');
  const examples = ['examples/shop/skein.yaml', 'examples/ansible/files/skein.yaml'].map((path) =>
    readFileSync(join(root, path), 'utf8'),
  );
  for (const text of [yaml, ...examples, /```yaml\n([^`]*)/.exec(guide)![1]!]) {
    expect(schema.safeParse(parse(text)).error).toBeUndefined();
    expect(schema.safeParse(read(text)).error).toBeUndefined();
  }
  for (const network of [{ polcy: 'deny' }, { policy: 'denied' }])
    expect(schema.safeParse({ networks: { network } }).success).toBe(false);
});
