// No accepted spelling allows more than its plain reading. Each test knows the reading without the parser: it spells a known meaning, or
// looks only at which words and numbers a text has.

import { expect, it } from '@jest/globals';
import { SkeinError } from '@skein/errors';
import { cidrText } from '@skein/ip';
import * as fc from 'fast-check';
import { parseAllowedList } from '../overlay/allowed-addresses';
import { parsePorts } from '../services/port-text';
import { matches, type SelectedFacts } from './policy-match';
import { parseRule, parseRulePorts, parseSelector, ruleText } from './policy-text';

const one = fc.constantFrom;

/** Checks what `parse` accepts. It must refuse with a typed error, and accept enough for the check to mean something. */
async function checkAccepted<Given, Parsed>(
  inputs: fc.Arbitrary<Given>,
  parse: (given: Given) => Parsed,
  isWithin: (given: Given, parsed: Parsed) => boolean,
): Promise<void> {
  let accepted = 0;
  const holds = (given: Given): boolean => {
    try {
      const parsed = parse(given);
      accepted += 1;
      return isWithin(given, parsed);
    } catch (thrown) {
      if (thrown instanceof SkeinError) return true;
      throw thrown;
    }
  };
  await fc.assert(fc.property(inputs, holds), { seed: 1, numRuns: 2_000 });
  expect(accepted).toBeGreaterThan(100);
}

/** The text as people type and paste it. */
const typed = (text: string): fc.Arbitrary<string> =>
  one(text, text, text.toUpperCase(), ` ${text}\r\n`, `\ufeff${text}`, `"${text}"`, `${text},`);
const blank = one('', '', ' ', '  ', '\t', '\u00a0');
const separator = one(',', ', ', ';', ' ', '\r\n', ',,');

const probes = ['tcp', 'udp', 'icmp'].flatMap((protocol) =>
  (protocol === 'icmp' ? [0] : [1, 53, 54, 80, 85, 90, 91, 5_432, 65_535]).map((port) => ({
    protocol,
    port,
  })),
);
const allowedProbes = (texts: readonly string[]): typeof probes => {
  const ports = parseRulePorts(texts, 'ports');
  return probes.filter(
    ({ protocol, port }) =>
      ports?.some(
        ({ from, to = from, ...own }) =>
          own.protocol === protocol && port >= (from ?? 0) && port <= (to ?? 65_535),
      ) ?? true,
  );
};

it('a port of a rule with its protocol allows only that, however they are joined', async () => {
  const port = fc
    .tuple(
      one('tcp', 'udp'),
      one([53, 53], [5_432, 5_432], [80, 90]),
      one('/', ':', ' ', ',', ';', '-', '=', '\n', ' port '),
      blank,
      fc.boolean(),
    )
    .chain(([protocol, [from, to], sign, gap, isFirst]) => {
      const words = [from === to ? `${from}` : `${from}${gap}-${gap}${to}`, protocol];
      const text = (isFirst ? words.reverse() : words).join(`${gap}${sign}${gap}`);
      return typed(text).map((each) => ({ protocol, from, to, text: each }));
    });
  await checkAccepted(
    fc.tuple(fc.array(port, { minLength: 1, maxLength: 2 }), fc.option(separator, { freq: 2 })),
    ([ports, between]) => {
      const texts = ports.map(({ text }) => text);
      return allowedProbes(between === null ? texts : [texts.join(between)]);
    },
    ([ports], allowed) =>
      allowed.every(({ protocol, port }) =>
        ports.some((each) => each.protocol === protocol && each.from <= port && port <= each.to),
      ),
  );
});

it.each([[['tcp', 5_432]], [['53/udp', 'UDP']], [['any', 80]], [['all udp']]])(
  'refuses %j, in which a word allows more than the ports beside it',
  (texts) => expect(() => parseRulePorts(texts, 'ports')).toThrow('it allows more than the ports'),
);

it('any words for the ports of a rule allow only the protocols and numbers among them', async () => {
  const word = one(
    'tcp',
    'udp',
    'icmp',
    'ping',
    'any',
    'all',
    '*',
    '53',
    '80',
    '53/udp',
    '',
    'null',
  );
  const words = fc.array(fc.tuple(word, separator), { maxLength: 3 });
  await checkAccepted(
    words.chain((all) => typed(all.flat().join(''))),
    (text) => allowedProbes([text]),
    (given, allowed) => {
      const text = given.toLowerCase();
      const numbers = text.match(/\d+/g)?.map(Number);
      const named = text.match(/tcp|udp|icmp|ping/g)?.map(String);
      if (numbers === undefined && named === undefined) return /any|all|\*/.test(text);
      return allowed.every(({ protocol, port }) => {
        if (numbers === undefined || protocol === 'icmp') return named?.includes(protocol);
        return numbers.includes(port) && (protocol === 'tcp' || named?.includes(protocol));
      });
    },
  );
});

it('a selector matches only the endpoints that have all of its terms', async () => {
  const endpoints = ['web', 'db'].flatMap((service) =>
    ['a', 'b'].flatMap((name) =>
      [undefined, '', 'front', 'back'].map((tier): SelectedFacts => ({
        name,
        service,
        aliases: [],
        labels: tier === undefined ? {} : { tier },
      })),
    ),
  );
  const tierIs = (value: string) => (each: SelectedFacts) => each.labels?.['tier'] === value;
  const term = one<[string, (endpoint: SelectedFacts) => boolean]>(
    ['any', () => true],
    ['web', ({ service }) => service === 'web'],
    ['service=db', ({ service }) => service === 'db'],
    ['name=a', ({ name }) => name === 'a'],
    ['label:tier', ({ labels = {} }) => 'tier' in labels],
    ['label:tier=front', tierIs('front')],
    ['label:"tier"="back"', tierIs('back')],
    ...['', '""', "''", "' '"].map((empty): [string, ReturnType<typeof tierIs>] => [
      `label:tier=${empty}`,
      tierIs(''),
    ]),
    ...['service=', 'name=""', 'label:', 'label:=front', 'outside=', 'null'].map(
      (text): [string, () => boolean] => [text, () => false],
    ),
  );
  await checkAccepted(
    fc
      .tuple(fc.array(term, { maxLength: 3 }), one(',', ',', ' , ', ',,', ' ', ';', '\n'), blank)
      .chain(([terms, between, gap]) => {
        const texts = terms.map(([text]) => text.replace(/[=:]/g, `${gap}$&${gap}`));
        return fc.tuple(fc.constant(terms), typed(texts.join(between)));
      }),
    ([, text]) => parseSelector(text, 'from'),
    ([terms], selector) =>
      terms.length > 0 &&
      !('outside' in selector || 'host' in selector) &&
      endpoints.every((each) => !matches(selector, each) || terms.every(([, has]) => has(each))),
  );
});

/** With the prefix that it means, if it means one. */
const prefix = fc
  .tuple(
    one('10.0.0.0', '10.0.0.1', '0.0.0.0', '10.0.0', '10', '010.0.0.0', '2001:db8::', '::', ''),
    one('', '', '/8', '/32', '/0', '/', '/-1', '/0x8', '/8.5', '/8/0', '/255.0.0.0', '/ 8'),
  )
  .chain(([address, length]) => {
    const meant = `${address}${length.replace(' ', '') || (address.includes(':') ? '/128' : '/32')}`;
    return fc.record({ meant: fc.constant(meant), text: typed(`${address}${length}`) });
  });

it('a prefix in a selector is the one that was typed', async () => {
  await checkAccepted(
    fc.tuple(one('', 'outside=', 'Outside: '), prefix),
    ([start, { text }]) => parseSelector(`${start}${text}`, 'to'),
    ([, { meant }], selector) =>
      'outside' in selector ? selector.outside === meant : 'service' in selector,
  );
});

it('an allowed address, in a flag or a label, is the one that was typed', async () => {
  await checkAccepted(
    prefix,
    ({ text }) => parseAllowedList([text]),
    ({ meant }, prefixes) => prefixes.every((each) => cidrText(each) === meant),
  );
});

it('a published port, in a command or a label, opens only its ports, on its address', async () => {
  const port = fc
    .record({
      address: one(undefined, undefined, '127.0.0.1', '127.0.0.1', '[2001:db8::1]', '', '[]'),
      range: one([8_080, 8_080], [7_000, 7_009]),
      hasTarget: fc.boolean(),
      protocol: one(undefined, undefined, 'udp', 'udp', ''),
      colon: one(':', ':', ' : ', ': ', '::'),
      slash: one('/', '/', ' / ', ' ', ':', ','),
    })
    .chain((meant) => {
      const { address, range, hasTarget, protocol, colon, slash } = meant;
      const numbers = [...new Set(range)].join('-');
      const parts = [address, numbers, hasTarget ? numbers : undefined];
      const end = protocol === undefined ? '' : `${slash}${protocol}`;
      const text = `${parts.filter((part) => part !== undefined).join(colon)}${end}`;
      return typed(text).map((each) => ({ ...meant, text: each }));
    });
  await checkAccepted(
    fc.tuple(fc.array(port, { maxLength: 2 }), separator),
    ([ports, between]) => parsePorts(ports.map(({ text }) => text).join(between)),
    ([ports], parsed) =>
      parsed.every(({ address, port: first, count = 1, targetPort, protocol }) =>
        ports.some(
          (each) =>
            address === each.address?.replace(/[[\]]/g, '') &&
            protocol === (each.protocol || 'tcp') &&
            `${[first, first + count - 1]}` === `${each.range}` &&
            targetPort === first,
        ),
      ),
  );
});

it('tells the same service of two Compose projects apart', async () => {
  expect(parseSelector('service=app, project=shop', 'to')).toEqual({
    service: 'app',
    labels: { 'com.docker.compose.project': 'shop' },
  });
});

it.each([
  [{ from: 'db', to: 'via=forward' }, 'only be the source'],
  [{ from: 'via=forward', to: 'outside' }, 'must select endpoints'],
  [{ from: 'via=forward,label:a', to: 'db' }, 'commas join'],
  [{ from: 'via=ssh', to: 'db' }, 'expected via=forward'],
])('refuses the rule %j', (rule, reason) => {
  expect(() => parseRule(rule)).toThrow(reason);
});

it('keeps `forward` for a service of that name', async () => {
  const texts = ['forward', ' VIA = Forward '].map(
    (from) => ruleText({ name: 'a', ...parseRule({ from, to: 'db' }) }).from,
  );
  expect(texts).toEqual(['service=forward', 'via=forward']);
});
