import { SkeinError } from '@skein/errors';
import { describe, expect, it } from '@jest/globals';
import { changesOwnKeys, hasOwnKeys, valueText, hintOnShape, parseTransaction } from './kv-input';

function refusal(act: () => unknown): string {
  try {
    return `accepted: ${JSON.stringify(act())}`;
  } catch (thrown) {
    const { code, message } = SkeinError.from(thrown);
    return `${code}: ${message}`;
  }
}

describe('valueText', () => {
  it('does not change text, including a byte order mark', () => {
    const text = '\uFEFFgrün ✔\n';
    expect(valueText(Buffer.from(text), 'standard input')).toBe(text);
  });

  it('refuses bytes that are not UTF-8', () => {
    const bytes = Uint8Array.of(0xff, 0xfe);
    expect(refusal(() => valueText(bytes, 'standard input'))).toMatch(
      /^invalid_request: Invalid UTF-8 in standard input/,
    );
  });
});

describe('a transaction of the wrong shape', () => {
  const hint = (field: string | undefined) => {
    const refusal = new SkeinError('invalid_request', 'Field …', field ? { field } : {});
    return SkeinError.from(hintOnShape(refusal)).facts['hint'];
  };

  it('causes an example of the invalid part', () => {
    expect(hint('compare.0.target')).toMatch(/^Example of a comparison: {"key":"k","target":/);
    expect(hint('failure.2')).toMatch(
      /^Examples of operations: {"type":"put","key":"k","value":"v"}/,
    );
    expect(hint('sucess')).toMatch(/^Example of a transaction: {"compare":\[{"key":"k"/);
    expect(hint(undefined)).toMatch(/^Example of a transaction: /);
  });

  it('is distinguished from other errors', () => {
    const other = new SkeinError('no_space', 'full');
    expect(hintOnShape(other)).toBe(other);
  });
});

describe('parseTransaction', () => {
  it('reads a file saved on Windows', () => {
    const text = '\uFEFF{\r\n"success": []\r\n}';
    for (const bytes of [Buffer.from(text), Buffer.from(text, 'utf16le')])
      expect(parseTransaction(bytes, 'a.json')).toEqual({ success: [] });
  });

  it('reports invalid JSON with the reason', () => {
    expect(refusal(() => parseTransaction(Buffer.from(' \n'), undefined))).toBe(
      'malformed_json: Invalid JSON in standard input: it is empty',
    );
    expect(refusal(() => parseTransaction(Buffer.from('{"a":x}'), 'a.json'))).toMatch(
      /^malformed_json: Invalid JSON in 'a\.json': Unexpected token 'x'/,
    );
  });
});

it.each([
  [{ key: '/skein/hosts/h1' }, true],
  [{ key: '/', prefix: true }, true],
  [{ key: '', prefix: true }, true],
  [{ key: '/a', rangeEnd: '/z' }, true],
  [{ key: '/' }, false],
  [{ key: '/skeins', prefix: true }, false],
  [{ key: '/a', rangeEnd: '/skein/' }, false],
  [{ key: '/t', rangeEnd: '/z' }, false],
])('knows whether %j includes keys of Skein', (span, expected) => {
  expect(hasOwnKeys(span)).toBe(expected);
});

it.each([
  [{ success: [{ type: 'put', key: '/skein/a' }] }, true],
  [{ failure: [{ type: 'txn', success: [{ type: 'delete', key: '/', prefix: true }] }] }, true],
  [{ compare: [{ key: '/skein/a' }], success: [{ type: 'range', key: '/skein/a' }] }, false],
  [{ success: [{ type: 'put', key: 'a' }, { type: 'put', key: 7 }, null], failure: 7 }, false],
  [null, false],
])('knows whether the transaction %j changes keys of Skein', (transaction, expected) => {
  expect(changesOwnKeys(transaction)).toBe(expected);
});
