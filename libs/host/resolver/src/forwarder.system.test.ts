// The forwarder with correct and faulty name servers, over real sockets on loopback.

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import packet from 'dns-packet';
import { Forwarder, withLength } from './forwarder';

const servers: (Socket | Server)[] = [];
let nowMs = 0;
beforeEach(() => {
  jest.spyOn(performance, 'now').mockImplementation(() => nowMs);
});
afterEach(() => {
  jest.restoreAllMocks();
  for (const server of servers.splice(0)) server.close();
});

type React = (message: Buffer, reply: (answer: Buffer) => void) => void;

async function datagramServer(react: React): Promise<number> {
  const socket = createSocket('udp4');
  servers.push(socket);
  socket.on('message', (message, { port, address }) => {
    react(message, (answer) => socket.send(answer, port, address, () => undefined));
  });
  socket.bind(0, '127.0.0.1');
  await once(socket, 'listening');
  return socket.address().port;
}

async function streamServer(react: React): Promise<number> {
  const server = createServer((stream) => {
    stream.on('error', () => undefined);
    stream.once('data', (chunk: Buffer) =>
      react(chunk.subarray(2), (answer) => stream.write(withLength(answer))),
    );
  });
  servers.push(server);
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

const question = (id = 7, name = 'Example.com') =>
  packet.encode({
    type: 'query',
    id,
    flags: packet.RECURSION_DESIRED,
    questions: [{ type: 'A', name }],
  });
const answerTo = (message: Buffer, data = '192.0.2.1', code = 0) => {
  const { id, questions = [] } = packet.decode(message);
  const name = questions[0]?.name ?? '';
  return packet.encode({
    type: 'response',
    id: id ?? 0,
    flags: code,
    questions,
    answers: code === 0 ? [{ type: 'A', name, data }] : [],
  });
};
const forwarder = (port: number, names = ['127.0.0.1'], timeoutMs = 2_000) =>
  new Forwarder({ servers: () => names, port, timeoutMs });
const dataOf = (answer: Buffer | null) => {
  if (answer === null) return null;
  const { id, answers = [] } = packet.decode(answer);
  return [id, ...answers.map((record) => (record as { data: unknown }).data)];
};

describe('forwarder', () => {
  it.each([
    ['datagram', datagramServer],
    ['stream', streamServer],
  ] as const)(
    'forwards a query by %s with its own id, and returns the answer with the client’s id',
    async (via, serve) => {
      const ids: number[] = [];
      const port = await serve((message, reply) => {
        ids.push(message.readUInt16BE(0));
        reply(answerTo(message));
      });
      const own = forwarder(port);
      for (const id of [7, 8, 9]) {
        expect(dataOf(await own.ask(question(id), via))).toEqual([id, '192.0.2.1']);
      }
      expect(ids).not.toEqual([7, 8, 9]);
    },
  );

  it('ignores answers with another id or another question', async () => {
    const port = await datagramServer((message, reply) => {
      const forged = answerTo(message, '192.0.2.66');
      forged.writeUInt16BE((message.readUInt16BE(0) + 1) & 0xffff, 0);
      reply(forged);
      const other = Buffer.from(question(message.readUInt16BE(0), 'sxample.com'));
      reply(answerTo(other, '192.0.2.66'));
      reply(message);
      reply(Buffer.from('x'));
      reply(answerTo(message));
    });
    expect(dataOf(await forwarder(port).ask(question(), 'datagram'))).toEqual([7, '192.0.2.1']);
  });

  it('asks the next server if one fails, and returns the failure if all do', async () => {
    const asked: string[] = [];
    const port = await datagramServer((message, reply) => {
      asked.push('one');
      reply(answerTo(message, '', 2));
    });
    const answer = await forwarder(port, ['127.0.0.1', '127.0.0.1']).ask(question(), 'datagram');
    expect(asked).toHaveLength(2);
    expect(packet.decode(answer as Buffer)).toMatchObject({ id: 7, rcode: 'SERVFAIL' });
  });

  it.each([
    ['datagram', datagramServer],
    ['stream', streamServer],
  ] as const)(
    'asks the next server by %s if the kernel has no route to the first ones',
    async (via, serve) => {
      const port = await serve((message, reply) => reply(answerTo(message)));
      // Loopback has no route to link-local addresses. Without an interface, newer releases of Node would choose a real one.
      const servers = ['fe80::1%lo', 'fe80::2%lo', '127.0.0.1'];
      expect(dataOf(await forwarder(port, servers).ask(question(), via))).toEqual([7, '192.0.2.1']);
      expect(await forwarder(port, ['fe80::1%lo']).ask(question(), via)).toBeNull();
    },
  );

  it('takes the answer of a slow server after it has asked the next one', async () => {
    const replies: (() => void)[] = [];
    const port = await datagramServer((message, reply) => {
      replies.push(() => reply(answerTo(message)));
      if (replies.length === 2) replies[0]?.();
    });
    const answer = await forwarder(port, ['127.0.0.1', '127.0.0.1']).ask(question(), 'datagram');
    expect(dataOf(answer)).toEqual([7, '192.0.2.1']);
  });

  it('returns null if no server answers or none is known', async () => {
    const port = await datagramServer(() => undefined);
    expect(await forwarder(port, ['127.0.0.1'], 50).ask(question(), 'datagram')).toBeNull();
    expect(await forwarder(1).ask(question(), 'stream')).toBeNull();
    expect(await forwarder(port, []).ask(question(), 'datagram')).toBeNull();
  });

  it('sends one query for all clients with the same question', async () => {
    let asked = 0;
    const port = await datagramServer((message, reply) => {
      asked += 1;
      setImmediate(() => reply(answerTo(message)));
    });
    const own = forwarder(port);
    const ids = Array.from({ length: 1_000 }, () => 7);
    const answers = await Promise.all(ids.map((id) => own.ask(question(id), 'datagram')));
    expect(answers.map(dataOf)).toEqual(ids.map((id) => [id, '192.0.2.1']));
    expect(asked).toBe(1);
  });

  it('sends a lost query again when a client repeats it, and answers all who wait', async () => {
    const retries: Promise<unknown>[] = [];
    const own: Forwarder = forwarder(
      await datagramServer((message, reply) => {
        if (retries.length === 2) return reply(answerTo(message));
        nowMs += 250;
        retries.push(own.ask(question(8), 'datagram').then(dataOf));
      }),
    );
    expect(dataOf(await own.ask(question(), 'datagram'))).toEqual([7, '192.0.2.1']);
    expect(await Promise.all(retries)).toEqual(retries.map(() => [8, '192.0.2.1']));
  });

  it("answers a client that has chosen the id of the forwarder's own query", async () => {
    let other: Promise<unknown> | undefined;
    const own: Forwarder = forwarder(
      await datagramServer((message, reply) => {
        other ??= own.ask(message, 'datagram').then(dataOf);
        reply(answerTo(message));
      }),
    );
    expect(dataOf(await own.ask(question(), 'datagram'))).toEqual([7, '192.0.2.1']);
    expect(await other).toEqual([expect.any(Number), '192.0.2.1']);
  });

  it.each([
    ['with its id', 0],
    ['with another id', 1],
  ])('ends a query that comes back in a loop %s', async (_how, change) => {
    let asked = 0;
    const own: Forwarder = forwarder(
      await datagramServer((message, reply) => {
        asked += 1;
        const as = Buffer.from(message);
        as.writeUInt16BE(message.readUInt16BE(0) ^ change, 0);
        void own.ask(as, 'datagram').then((answer) => answer !== null && reply(answer));
      }),
      ['127.0.0.1'],
      500,
    );
    expect(await own.ask(question(), 'datagram')).toBeNull();
    expect(asked).toBe(1);
  });

  it('limits the number of pending queries', async () => {
    const port = await datagramServer(() => undefined);
    const own = new Forwarder({
      servers: () => ['127.0.0.1'],
      port,
      timeoutMs: 300,
      maxPending: 256,
    });
    const waiting = Array.from({ length: 256 }, (_, index) =>
      own.ask(question(1, `n${index}.example`), 'datagram'),
    );
    const late = own
      .ask(question(1, 'late.example'), 'datagram')
      .then((answer) => ['late', answer]);
    expect(await Promise.race([late, ...waiting])).toEqual(['late', null]);
    expect(new Set(await Promise.all(waiting))).toEqual(new Set([null]));
  });
});
