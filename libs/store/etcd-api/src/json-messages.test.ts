import { expect, it } from '@jest/globals';
import { LeaseRevokeRequest, PutRequest, TxnRequest } from '@skein/etcd-protocol';
import { messageOf } from './json-messages';

it.each([
  ['9223372036854775807', 9223372036854775807n],
  ['-9223372036854775808', -9223372036854775808n],
  ['9007199254740993', 9007199254740993n],
  ['"2324036144929191963"', 2324036144929191963n],
  ['7', 7n],
  ['null', 0n],
])('reads the number %s exactly', (text, ID) => {
  expect(messageOf(LeaseRevokeRequest, `{"ID": ${text}}`)).toEqual({ ID });
});

it.each([
  ['"+/8="', 'fbff'],
  ['"-_8"', 'fbff'],
  ['"+/\\n8="', 'fbff'],
  ['""', ''],
  ['"12345678901234567890"', 'd76df8e7aefcf74d76df8e7aefcf74'],
])('reads the bytes %s', (text, hex) => {
  const put = messageOf(PutRequest, `{"other": "\\"", "value": ${text}}`);
  expect(put).toMatchObject({ value: Buffer.from(hex, 'hex') });
});

it('reads a value with a million escapes', () => {
  const value = Buffer.alloc(750_000, 0xff);
  const body = JSON.stringify({ value: value.toString('base64') }).replaceAll('/', '\\/');
  expect((messageOf(PutRequest, body) as PutRequest).value.equals(value)).toBe(true);
});

const put = (fields: string): string => `{"success": [{"request_put": {${fields}}}]}`;

it.each([
  ['text instead of base64', put('"value": "hello world!"'), 'value must be base64'],
  ['a digit too many', put('"key": "hello"'), 'key must be base64'],
  ['padding in the middle', put('"key": "YQ==YQ=="'), 'key must be base64'],
  ['a list instead of base64', put('"key": [97]'), 'key must be base64'],
  ['a number of 65 bits', put('"lease": 9223372036854775808'), 'lease must be an integer'],
  ['a rounded number', put('"lease": 2.324036144929192e18'), 'lease must be an integer'],
  ['an empty number', put('"lease": ""'), 'lease must be an integer'],
  ['text instead of false', put('"ignoreValue": "false"'), 'ignore_value must be true or false'],
  ['an unknown comparison', '{"compare": [{"result": "GREATR"}]}', 'result must be one of'],
  ['an object instead of a list', '{"compare": {"key": "YQ=="}}', 'compare must be a list'],
  ['a list instead of an object', '[]', 'the request must be an object'],
  ['deep nesting', `${'['.repeat(100_000)}${']'.repeat(100_000)}`, 'nested too deeply'],
])('refuses %s', (_, body, text) => {
  expect(() => messageOf(TxnRequest, body)).toThrow(text);
});
