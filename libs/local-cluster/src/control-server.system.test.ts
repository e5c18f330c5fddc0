import { mkdtempSync, rmSync } from 'node:fs';
import { once } from 'node:events';
import { createConnection, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { ControlClient } from './control-client';
import type { ControlHandlers } from './control-protocol';
import { serveControl } from './control-server';

let folder: string;
let server: Server;
const served: Socket[] = [];

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-control-'));
  const handlers = { netnsList: async () => ({ names: ['a'] }) } as unknown as ControlHandlers;
  server = await serveControl(join(folder, 'control.sock'), handlers);
  server.on('connection', (socket) => served.push(socket));
});
afterEach(() => {
  for (const socket of served.splice(0)) socket.destroy();
  server.close();
  rmSync(folder, { recursive: true });
});

const reset = Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });

it('a client that disconnects, or a connection that fails, does not stop the server or affect others', async () => {
  const path = join(folder, 'control.sock');
  const client = await ControlClient.connect(path);
  const other = createConnection(path);
  while (served.length < 2) await once(server, 'connection');
  served[1]?.destroy(reset);
  await once(other.resume(), 'close');
  server.emit('error', new Error('accept EMFILE'));
  expect(await client.call('netnsList', {})).toEqual({ names: ['a'] });
  client.close();
});

it('a client reports that the cluster has stopped when its server disconnects', async () => {
  const client = await ControlClient.connect(join(folder, 'control.sock'));
  const call = client.call('netnsList', {});
  (client as unknown as { socket: Socket }).socket.destroy(reset);
  await expect(call).rejects.toMatchObject({ code: 'unavailable' });
});
