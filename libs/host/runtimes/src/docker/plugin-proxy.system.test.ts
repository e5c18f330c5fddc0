// The proxy between a simulated engine and simulated agents that stop, over real sockets.

import { mkdtempSync, rmSync } from 'node:fs';
import { Agent, createServer, request, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { once } from 'node:events';
import type { Server as SocketServer } from 'node:net';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { listenAt, systemTime, type UnitState } from '@skein/machine';
import { eventually } from '@skein/waiting';
import { absenceLimitMs, AgentPresence } from './agent-presence';
import { callsRefused } from './docker-ports';
import { proxyTo } from './plugin-proxy';

let folder: string;
let proxy: SocketServer;
/** Reuses its connection for several calls, as engines do. */
let connections: Agent;
/** What systemd says of the agent when it is asked for the nth time. */
let unitAt: (nth: number) => Partial<UnitState>;
let presence: AgentPresence;
let checks: number;
let nowMs: number;
let received: string[];
const running = {
  LoadState: 'loaded',
  ActiveState: 'active',
  SubState: '',
  MainPID: '',
  Job: '',
  NRestarts: '0',
};
const refusal = /"Err":"unavailable: .*"Error":"unavailable: /;
const at = (name: string) => join(folder, name);

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-proxy-'));
  connections = new Agent({ keepAlive: true, maxSockets: 1 });
  unitAt = () => ({});
  checks = nowMs = 0;
  received = [];
  presence = new AgentPresence({
    agentSocket: at('agent.sock'),
    unitState: async () => ({ ...running, ...unitAt(checks++) }),
    time: { after: systemTime.after, monotonicMs: () => nowMs },
  });
  proxy = proxyTo(at('agent.sock'), presence);
  await listenAt(at('skein.sock'), (path) => once(proxy.listen(path), 'listening'));
});
afterEach(() => {
  connections.destroy();
  proxy.close();
  rmSync(folder, { recursive: true });
});

function call(body: string, path = '/IpamDriver.RequestAddress'): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { socketPath: at('skein.sock'), path, method: 'POST', agent: connections };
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
      received.push(body || String(asked.url));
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
  const isReceived = new Promise<void>((resolve) => (onReceived = resolve));
  const first = await agent((body) => {
    if (body === 'one') return 'answer to one';
    onReceived();
    return null;
  });
  expect(await call('one')).toBe('answer to one');
  const answer = call(long);
  await isReceived;
  end(first);
  const second = await agent((body) => `${body.length} bytes`);
  expect(await answer).toBe('200000 bytes');
  end(second);
  const late = call('three');
  const third = await agent((body) => `again ${body}`);
  expect(await late).toBe('again three');
  end(third);
});

it.each<[string, typeof unitAt]>([
  ['is masked', () => ({ LoadState: 'masked', ActiveState: 'inactive' })],
  ['fails at each start', (nth) => ({ ActiveState: 'activating', NRestarts: String(nth * 3) })],
])('refuses calls while the agent %s, and tells the next agent of that', async (_, state) => {
  unitAt = state;
  expect(await call('x'.repeat(200_000))).toMatch(refusal);
  expect(await call('', '/IpamDriver.GetCapabilities')).toContain('"RequiresMACAddress":true');
  const next = await agent(() => 'served');
  await eventually(async () => expect(await call('two')).toBe('served'));
  await eventually(() => received.includes(`/${callsRefused}`));
  end(next);
});

it('waits for an agent that starts after a long stop', async () => {
  unitAt = () => ({ ActiveState: 'inactive' });
  expect(await call('one')).toMatch(refusal);
  nowMs += 10 * absenceLimitMs;
  unitAt = (nth) =>
    nth === 1 ? { ActiveState: 'inactive', Job: '7' } : { ActiveState: 'activating' };
  const answer = call('two');
  await Promise.race([answer, eventually(() => checks > 2)]);
  const next = await agent(() => 'served');
  expect(await answer).toBe('served');
  end(next);
});

it('waits only once for a frozen agent, and leaves it no later calls', async () => {
  const frozen = await agent(() => null);
  const first = call('one');
  await eventually(() => checks > 0);
  nowMs += absenceLimitMs;
  expect(await first).toMatch(refusal);
  expect(await call('two')).toMatch(refusal);
  expect(received).toEqual(['one', '/Plugin.Activate']);
  end(frozen);
});

it('waits again for a busy agent that has become ready after a slow boot', async () => {
  expect(await presence.isAway()).toBe(false);
  nowMs += absenceLimitMs;
  expect(await presence.isAway()).toBe(true);
  unitAt = () => ({ SubState: 'running', MainPID: '7' });
  expect(await presence.isAway()).toBe(false);
});
