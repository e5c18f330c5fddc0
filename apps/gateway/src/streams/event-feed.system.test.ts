// Event streams over real sockets, with clients that read too slowly.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { createServer, type Server } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import type { HistoryEvent } from '@skein/contracts';
import { EventFeed } from './event-feed';

const total = 4_000;
const text = 'x'.repeat(4_096);
const events = Array.from({ length: total }, (_, index): HistoryEvent => {
  const revision = index + 1;
  return { revision, position: 0, at: 1, type: 'network.created', subject: 'n', body: { text } };
});

let pages = 0;
const feed = new EventFeed({
  history: ({ from, limit = 100 }) => {
    pages += 1;
    return Promise.resolve({ events: events.slice(from - 1, from - 1 + limit), revision: total });
  },
  subscribe: () => ({ unsubscribe: () => undefined, drain: () => Promise.resolve() }),
  stallLimitMs: 1_000,
});
const open: Promise<void>[] = [];
let server: Server;

beforeAll(async () => {
  server = createServer((request, response) => {
    const after = request.headers['last-event-id'];
    const from = after === undefined ? undefined : Number(after) + 1;
    const tokenEnd = new AbortController().signal;
    const asked = { from, prefix: undefined, requestId: 'r', tokenEnd };
    open.push(feed.stream(response, asked, () => undefined));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
});
afterAll(() => {
  feed.close();
  server.closeAllConnections();
  server.close();
});

function ask(lastEventId?: number): Socket {
  const { port } = server.address() as AddressInfo;
  const socket = connect(port, '127.0.0.1');
  const resume = lastEventId === undefined ? '' : `last-event-id: ${lastEventId}\r\n`;
  socket.write(`GET / HTTP/1.1\r\nhost: x\r\n${resume}\r\n`);
  return socket;
}

/** Everything up to the end of the stream, or until all events have been seen. */
async function read(socket: Socket): Promise<string> {
  const chunks: string[] = [];
  for await (const chunk of socket) {
    chunks.push(String(chunk));
    if (chunks.slice(-4).join('').includes(`id: ${total}\n`)) break;
  }
  return chunks.join('');
}

const idsIn = (seen: string): number[] =>
  [...seen.matchAll(/^id: (\d+)$/gm)].map(([, id]) => Number(id));

it('sends the reason to a client that does not read, which misses nothing when it resumes', async () => {
  const idle = ask(0);
  idle.pause();
  while (open.length === 0) await new Promise((resolve) => setImmediate(resolve));
  await open[0];
  expect(feed.readers).toBe(0);
  // Only as much was read from the history as fits into the socket buffers, and one more page.
  expect(pages).toBeLessThan(total / 500);
  const before = await read(idle);
  expect(before.slice(-600)).toMatch(/event: cutoff\ndata: {"type":"\/docs\/errors#overloaded"/);
  const seen = idsIn(before);
  const resumed = idsIn(await read(ask(seen.at(-1) ?? 0)));
  // Each answer begins with the id that it resumes after.
  expect([...seen.slice(1), ...resumed.slice(1)]).toEqual(events.map(({ revision }) => revision));
});

it.each([
  ['new events', undefined, total],
  ['the events after a revision', total - 1, total - 1],
])(
  'sends an id before the first event to a client that reads %s',
  async (_what, lastEventId, id) => {
    const socket = ask(lastEventId);
    const [first] = idsIn(await read(socket));
    expect(first).toBe(id);
  },
);
