import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { HttpReceivers } from './http-receivers';

const receivers = new HttpReceivers('a key');
const seen: string[] = [];
const server = createServer((request, answer) => {
  void text(request).then((body) => {
    seen.push([request.url, request.headers.authorization, body].join(' '));
    answer.writeHead(request.url === '/moved' ? 302 : 204, { location: '/elsewhere' }).end();
  });
});
let place = '';

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  place = `127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(() => void server.close());

it('sends the password of a URL, which the sealed form does not show', async () => {
  const sealed = receivers.seal(`http://me:secret@${place}/topic`);
  expect(Buffer.from(sealed, 'base64url').toString()).not.toContain('topic');
  expect(await receivers.call(sealed, { method: 'POST', body: 'hello' })).toBeUndefined();
  expect(seen.at(-1)).toBe(`/topic Basic ${btoa('me:secret')} hello`);
  expect(receivers.describe(sealed).server).toBe(place);
});

it('follows no redirect', async () => {
  const sealed = receivers.seal(`http://${place}/moved`);
  expect(await receivers.call(sealed, { method: 'GET' })).toBe('it answers with status 302');
  expect(seen.join()).not.toContain('elsewhere');
});

it('says that another key cannot open a URL', async () => {
  const sealed = receivers.seal(`http://${place}/topic`);
  const fault = await new HttpReceivers('another').call(sealed, { method: 'GET' });
  expect(fault).toContain('cannot be decrypted');
});
