import { createServer, globalAgent, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it, jest } from '@jest/globals';
import { Api } from './api';

let server: Server | undefined;

afterEach(() => {
  server?.closeAllConnections();
  server?.close();
});

async function serve(listener: RequestListener): Promise<Api> {
  const made = createServer(listener);
  server = made;
  await new Promise<void>((resolve) => made.listen(0, '127.0.0.1', resolve));
  const { port } = made.address() as AddressInfo;
  return new Api({ url: `http://127.0.0.1:${port}`, token: 't', source: 'default' }, 1);
}

it('sends the body, and reads an answer whose characters are divided between two parts', async () => {
  const api = await serve((request, answer) => {
    const parts: Buffer[] = [];
    request.on('data', (part: Buffer) => parts.push(part));
    request.on('end', () => {
      const { method, url, headers } = request;
      const sent = JSON.parse(Buffer.concat(parts).toString()) as object;
      const reply = Buffer.from(JSON.stringify({ method, url, sent, by: headers.authorization }));
      const cut = reply.indexOf('é') + 1;
      answer.write(reply.subarray(0, cut), () => answer.end(reply.subarray(cut)));
    });
  });
  const sent = { name: 'café' };
  expect(await api.post('/v1/networks', sent)).toEqual({
    method: 'POST',
    url: '/v1/networks',
    sent,
    by: 'Bearer t',
  });
});

it('follows a redirect of a proxy, but does not send the token to another server', async () => {
  const asked: (string | undefined)[] = [];
  const api = await serve((request, answer) => {
    asked.push(request.url);
    if (request.url === '/v1/hosts') answer.writeHead(308, { location: '/skein/v1/hosts' }).end();
    else if (request.url === '/skein/v1/hosts') answer.end('{"hosts":[]}');
    else answer.writeHead(302, { location: 'http://localhost:1/' }).end();
  });
  expect(await api.get('/v1/hosts')).toEqual({ hosts: [] });
  await expect(api.get('/v1/cluster')).rejects.toMatchObject({ code: 'internal' });
  expect(asked).toEqual(['/v1/hosts', '/skein/v1/hosts', '/v1/cluster']);
});

it("sends plain HTTP past Node's own agent, which can follow HTTP_PROXY", async () => {
  const api = await serve((_request, answer) => answer.end('{}'));
  const connect = jest.spyOn(globalAgent, 'createConnection');
  await api.get('/v1/hosts');
  expect(connect).not.toHaveBeenCalled();
  connect.mockRestore();
});

it('reports that no gateway listens, and does not repeat the request', async () => {
  const api = await serve(() => undefined);
  await new Promise((resolve) => server?.close(resolve));
  await expect(api.get('/v1/hosts')).rejects.toMatchObject({
    code: 'unavailable',
    facts: { refused: true, reason: 'ECONNREFUSED' },
  });
});

it('ends a request whose time is over', async () => {
  const api = await serve(() => undefined);
  const asked = api.ask('/v1/hosts', {}, 50);
  await expect(asked).rejects.toMatchObject({ code: 'unavailable', facts: {} });
});
