// No rule is wider than it was typed, whichever way it takes to the registry: a file, flags, or the body that REST clients and the web page
// send. libs/share/src/policy/policy-text.test.ts has the spellings of single selectors and ports.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from '@jest/globals';
import { givenRuleSchema } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { parseRules, ruleText } from '@skein/share';
import { CommanderError } from 'commander';
import * as fc from 'fast-check';
import { hostLabels } from '../framework/command-options';
import { registerPolicyCommands } from './commands';
import type { Session } from '../framework/session';
import { SkeinCommand } from '../framework/skein-command';
import { allow } from './policy';
import { readPolicyFile } from './policy-file';

fc.configureGlobal({ seed: 1, numRuns: 300 });
const one = fc.constantFrom;
const folder = mkdtempSync(join(tmpdir(), 'skein-policy-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** What the gateway and the registry make of a body. Undefined: they refuse it. */
function stored(body: unknown): string | undefined {
  const { data } = givenRuleSchema.safeParse(JSON.parse(JSON.stringify(body)));
  try {
    const [rule] = data === undefined ? [] : parseRules([data]).map(ruleText);
    return rule && `${rule.from} ${rule.to} ${rule.ports ?? 'any'}`;
  } catch (thrown) {
    if (thrown instanceof SkeinError) return undefined;
    throw thrown;
  }
}

function readRule(content: string | Buffer): string | undefined {
  writeFileSync(join(folder, 'rules'), content);
  try {
    return readPolicyFile(join(folder, 'rules'), 'shop').rules.map(stored).join();
  } catch (thrown) {
    expect((thrown as Error).message).toMatch(/, line \d+: /);
    return undefined;
  }
}

/** Mostly a right spelling, so that a wrong one is seldom hidden by another. */
const mostly = <Value>(right: Value[], wrong: Value[]): fc.Arbitrary<Value> =>
  fc.oneof({ weight: 2, arbitrary: one(...right) }, { weight: 1, arbitrary: one(...wrong) });

const meant = 'label:tier=front service=db 80,443';

it('a file gives the rule that it means, or an error with the line', async () => {
  const empty = ['', '~', 'null', 'NULL', '""', "' '", '[]', '{}', '[""]', '[~]', '# 80'];
  const from = mostly(
    ['label:tier=front', '{labels: {tier: front}}', '\n    Label:\n      tier: front'],
    [
      ...empty,
      ...empty.map((value) => `\n    labels:\n      tier: ${value}`),
      ...['label:tier=', '! label:tier=back', 'label:tier=front\n  from: any'],
    ],
  );
  const ports = mostly(
    ['[80, 443]', '[TCP 80, 443 tcp]', '80 443', '\n  - 80\n  - "443"', '|\n    80\n    443'],
    [
      ...empty,
      ...['[tcp, 80, 443]', 'tcp 80, 443', '[tcp: 80, 443]', '{tcp: [80, 443]}', '! 22'],
      ...['\n  - 80\n    - 443', '\n    80\n    - 443', '[80, 443]\n  Port: any', '80\nports: 443'],
    ],
  );
  const saved = one<(text: string) => string | Buffer>(
    (text) => text,
    (text) => `\ufeff${text.replaceAll('\n', '\r\n')}`,
    (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
    (text) =>
      text.replaceAll('\n', ' # note\r').replace(/(\| |80|443) # note(?=\r {4}|\r$)/g, '$1'),
    (text) => text.replaceAll('\n', ' \n\n'),
  );
  const read = new Set<string | undefined>();
  await fc.assert(
    fc.property(from, one('ports', 'Port'), ports, saved, (source, key, list, save) => {
      const rule = readRule(save(`rules:\n- to: db\n  from: ${source}\n  ${key}: ${list}\n`));
      read.add(rule);
      return rule === undefined || rule === meant;
    }),
  );
  expect(read).toEqual(new Set([meant, undefined]));
});

it("a rule's own keys win over merged ones, and an earlier map over a later one", async () => {
  const fields = fc.record({ to: one('a', 'b'), ports: one('80', 'any') }, { requiredKeys: [] });
  const lines = (map: object): string[] => Object.entries(map).map((pair) => pair.join(': '));
  await fc.assert(
    fc.property(fc.array(fields, { maxLength: 3 }), fields, fc.boolean(), (maps, own, isLast) => {
      const anchors = maps.map((map, at) => `x-${at}: &m${at} {${lines(map).join(', ')}}\n`);
      const merge = `<<: [${maps.map((_, at) => `*m${at}`).join(', ')}]`;
      const keys = isLast ? [...lines(own), merge] : [merge, ...lines(own)];
      const [to, ports = 'any'] = (['to', 'ports'] as const).map(
        (key) => [own, ...maps].find((map) => key in map)?.[key],
      );
      expect(readRule(`${anchors.join('')}rules:\n- from: web\n  ${keys.join('\n  ')}\n`)).toBe(
        to && `service=web service=${to} ${ports}`,
      );
    }),
    { numRuns: 100 },
  );
});

it('a body gives the rule that it means, or an error', async () => {
  const empty = [null, '', ' ', [], {}, [''], [null], [[]], false, 0, [0]];
  const body = fc.record({
    from: mostly<unknown>(['label:tier=front'], [...empty, undefined, 'label:tier=']),
    ports: mostly<unknown>(
      [[80, 443], ['tcp 80', '443', ''], ['80,443']],
      [...empty, ['tcp', 80, 443], ['80 443 tcp'], ['80,443', 'all'], [80, -443]],
    ),
    key: mostly(['ports'], ['port', 'Ports', 'ports ']),
  });
  const read = (await fc.sample(body)).map(({ from, ports, key }) =>
    stored({ from, to: 'db', [key]: ports }),
  );
  expect(new Set(read)).toEqual(new Set([meant, undefined]));
});

it('flags give the rule that they mean, or an error', async () => {
  const from = mostly(
    ['--from|label:tier=front', '--from=label:tier=front'],
    ['--from', '--from|', '--from|label:tier=', '--from|label:tier=front|--from|any'],
  );
  const ports = mostly(
    ['--port|80,443', '--port=80|--port|TCP 443'],
    ['--port', '--port|', '--port=', '--port|tcp|80,443', '--port|tcp|--port|80,443', '--ports|80'],
  );
  const read = new Set<string | undefined>();
  const post = (_: string, body: unknown): never => {
    read.add(stored(body));
    throw new SkeinError('unavailable', 'The request ends here');
  };
  for (const flags of await fc.sample(fc.tuple(from, ports), { numRuns: 100 })) {
    const program = new SkeinCommand().exitOverride().configureOutput({ writeErr: () => 0 });
    registerPolicyCommands(program);
    program.commands[0]?.commands
      .find((command) => command.name() === 'allow')
      ?.action((network, options) =>
        allow({ api: { post, list: async () => [] } } as unknown as Session, network, options),
      );
    const words = `policy|allow|shop|--to|db|${flags.join('|')}`.split('|');
    await program.parseAsync(words, { from: 'user' }).catch((thrown: unknown) => {
      if (!(thrown instanceof SkeinError || thrown instanceof CommanderError)) throw thrown;
    });
  }
  expect(read).toEqual(new Set([meant, undefined]));
});

it('--hosts keeps every term, and takes any value only for a name alone', async () => {
  const term = fc.tuple(one('role', 'zone'), one(undefined, 'a', 'b', '', ' '));
  let accepted = 0;
  await fc.assert(
    fc.property(fc.array(term, { maxLength: 3 }), one('=', ' = '), (terms, sign) => {
      const text = terms.map((pair) => pair.filter((each) => each !== undefined).join(sign)).join();
      let labels: Record<string, string>;
      try {
        labels = hostLabels(text, undefined);
      } catch (thrown) {
        return thrown instanceof CommanderError;
      }
      accepted += 1;
      const isKept = ([name, value]: (typeof terms)[number]): boolean =>
        value === undefined ? name in labels : value !== '' && labels[name] === value;
      return terms.length > 0 && terms.every(isKept);
    }),
  );
  expect(accepted).toBeGreaterThan(30);
});
