import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { queryFor } from '@skein/names';
import { loadLibc } from '@skein/netlink';
import { clientSocket } from './bind-sockets';
import { EngineClient } from './engine-client';
import { engineResolver } from './query-redirect';

const libc = await loadLibc();
let engine: Socket;
let client: EngineClient;
let opened: number;

const asAnswer = (query: Buffer): Buffer => Buffer.from(query).fill(0x81, 2, 3);

beforeEach(async () => {
  engine = createSocket('udp4').bind(0, engineResolver);
  await once(engine, 'listening');
  const { port } = engine.address();
  opened = 0;
  client = new EngineClient((via) => {
    opened += 1;
    return clientSocket(libc, via, '127.0.0.1', { address: engineResolver, port });
  }, port);
});

afterEach(() => {
  client.close();
  engine.close();
});

it('gives each query its own answer over one socket, also if their ids are equal', async () => {
  const queries = ['a.example', 'b.example', 'c.example'].map((name) => queryFor(name, 'A', 7));
  const held: Buffer[] = [];
  engine.on('message', (query, { port, address }) => {
    if (held.unshift(query) < queries.length) return;
    for (const message of held) engine.send(asAnswer(message), port, address);
  });
  const answers = await Promise.all(queries.map((query) => client.ask(query, 'datagram')));
  expect(answers).toEqual(queries.map(asAnswer));
  expect(opened).toBe(1);
});

it('asks once for identical queries, and answers each with its own id', async () => {
  let asked = 0;
  engine.on('message', (query, { port, address }) => {
    asked += 1;
    engine.send(asAnswer(query), port, address);
  });
  const queries = [1, 2, 3].map((id) => queryFor('a.example', 'A', id));
  const answers = await Promise.all(queries.map((query) => client.ask(query, 'datagram')));
  expect(answers).toEqual(queries.map(asAnswer));
  expect(asked).toBe(1);
});

it('ignores an answer to another question', async () => {
  engine.on('message', (query, { port, address }) => {
    engine.send(asAnswer(queryFor('other.example', 'A', query.readUInt16BE(0))), port, address);
    engine.send(asAnswer(query), port, address);
  });
  const query = queryFor('a.example', 'A', 7);
  expect(await client.ask(query, 'datagram')).toEqual(asAnswer(query));
});

it('ends the open queries when it is closed, and opens a new socket for the next', async () => {
  const query = queryFor('a.example', 'A', 7);
  const unanswered = client.ask(query, 'datagram');
  await once(engine, 'message');
  client.close();
  expect(await unanswered).toBeNull();
  engine.on('message', (asked, { port, address }) => engine.send(asAnswer(asked), port, address));
  expect(await client.ask(query, 'datagram')).toEqual(asAnswer(query));
  expect(opened).toBe(2);
});
