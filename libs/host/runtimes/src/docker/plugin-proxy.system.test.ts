// The proxy between a simulated engine and simulated agents that stop, over real sockets.

import { mkdtempSync, rmSync } from 'node:fs';
import { Agent, createServer, request, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { once } from 'node:events';
import type { Server as SocketServer } from 'node:net';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { listenAt } from '../../../../platform/machine/src/local-socket';
import { proxyTo } from './plugin-proxy';

let folder: string;
let proxy: SocketServer;
/** Reuses its connection for several calls, as engines do. */
let connections: Agent;
const at = (name: string) => join(folder, name);

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-proxy-'));
  connections = new Agent({ keepAlive: true, maxSockets: 1 });
  proxy = proxyTo(at('agent.sock'));
  await listenAt(at('skein.sock'), (path) => once(proxy.listen(path), 'listening'));
});
afterEach(() => {
  connections.destroy();
  proxy.close();
  rmSync(folder, { recursive: true });
});

function call(body: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { socketPath: at('skein.sock'), method: 'POST', agent: connections };
    const asked = request(options, (answer) => resolve(text(answer)));
    asked.on('error', reject);
    asked.end(body);
  });
}

/** `answerOf` returns the answer to a call, or null to leave it unanswered. */
async function agent(answerOf: (body: string) => string | null): Promise<Server> {
  const server = createServer((asked, reply) => {
    let body = '';
    asked.on('data', (chunk: Buffer) => (body += chunk.toString()));
    asked.on('end', () => {
      const answer = answerOf(body);
      if (answer !== null) reply.end(answer);
    });
  });
  await listenAt(at('agent.sock'), (path) => once(server.listen(path), 'listening'));
  return server;
}

function end(server: Server): void {
  server.close();
  server.closeAllConnections();
}

it('sends a call that an agent did not answer to the next one, with its body', async () => {
  const long = 'x'.repeat(200_000);
  let onReceived = (): void => undefined;
  const received = new Promise<void>((resolve) => (onReceived = resolve));
  const first = await agent((body) => {
    if (body === 'one') return 'answer to one';
    onReceived();
    return null;
  });
  expect(await call('one')).toBe('answer to one');
  const answer = call(long);
  await received;
  end(first);
  const second = await agent((body) => `${body.length} bytes`);
  expect(await answer).toBe('200000 bytes');
  end(second);
  const late = call('three');
  const third = await agent((body) => `again ${body}`);
  expect(await late).toBe('again three');
  end(third);
});
