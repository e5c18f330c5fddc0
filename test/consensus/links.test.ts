// Tests the test's own links: every byte must be forwarded once, however often a link is set to `whole`. A link that repeats bytes would
// break the NATS protocol, and the results for the replicas would be worthless.

import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { eventually } from '@skein/waiting';
import { Links } from './links';

let folder: string;
let server: Server;
let links: Links;
/** Everything that the server has received. It sends the same bytes back. */
let heard = '';

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-links-'));
  server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.on('data', (data) => {
      heard += data.toString();
      socket.write(data);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  links = await Links.start(folder, (server.address() as AddressInfo).port);
});
afterAll(async () => {
  await links.stop();
  server.close();
  rmSync(folder, { recursive: true, force: true });
});

it('forwards each byte once, whether the link was cut or not', async () => {
  const { hostname, port } = new URL(await links.url('r1'));
  const socket: Socket = connect(Number(port), hostname);
  let answered = '';
  socket.on('data', (data) => (answered += data.toString()));
  const say = async (text: string): Promise<void> => {
    const expected = heard + text;
    socket.write(text);
    await eventually(() => expect(answered.length).toBeGreaterThanOrEqual(expected.length));
    expect([heard, answered]).toEqual([expected, expected]);
  };
  await say('first ');
  for (let n = 0; n < 3; n += 1) links.set('r1', 'whole');
  await say('second ');
  links.set('r1', 'cut');
  links.set('r1', 'cut');
  links.set('r1', 'deaf');
  links.set('r1', 'whole');
  await say('third ');
  socket.destroy();
});
