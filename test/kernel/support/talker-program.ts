// The program of a `Talker`: a server on the ports in its arguments, and a client on request.

import { createSocket } from 'node:dgram';
import { EventEmitter, once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';

export interface Target {
  readonly protocol: 'tcp' | 'udp';
  readonly address: string;
  readonly port: number;
  /** Several connections may share it. Default: any. */
  readonly fromPort?: number;
}

const [, , name = '', ...ports] = process.argv;
const received = new Set<string>();
const accepted = new Map<Socket, string>();
const resets = new EventEmitter();
let resetCount = 0;
const timeoutMs = 5_000;
const plain = (address = ''): string => address.replace('::ffff:', '');

/** Answers each message with its name, the client's address and its own port, but "port" with the client's port. It does not answer "wait". */
async function serve(port: number): Promise<() => void> {
  const answer = (message: Buffer, address?: string, clientPort?: number): string =>
    `${name} ${plain(address)} ${String(message) === 'port' ? clientPort : port}`;
  const tcp = createServer({ allowHalfOpen: true }, (socket) => {
    accepted.set(socket, plain(socket.remoteAddress));
    socket.on('error', () => socket.readableEnded || resets.emit('reset', (resetCount += 1)));
    socket.on('close', () => accepted.delete(socket));
    socket.on('data', (data: Buffer) => {
      if (String(data) !== 'wait')
        socket.write(answer(data, socket.remoteAddress, socket.remotePort));
    });
  });
  const udp = createSocket('udp6');
  udp.on('message', (message, from) => {
    received.add(String(message));
    udp.send(answer(message, from.address, from.port), from.port, from.address);
  });
  await Promise.all([once(tcp.listen(port), 'listening'), once(udp.bind(port), 'listening')]);
  return () => void [tcp.close(), udp.close()];
}

/** A connection or flow. `next` gives an answer, the code of an error, or "timeout". */
function open({ protocol, address, port, fromPort = 0 }: Target) {
  const events: string[] = [];
  let wake = (): void => undefined;
  const tell = (event: unknown): void => {
    events.push(event instanceof Error ? String((event as { code?: string }).code) : String(event));
    wake();
  };
  const tcp =
    protocol === 'tcp'
      ? connect({ port, host: address, localPort: fromPort }).on('data', tell)
      : undefined;
  const type = address.includes(':') ? 'udp6' : 'udp4';
  const udp = tcp ? undefined : createSocket({ type, reuseAddr: fromPort > 0 }).bind(fromPort);
  (tcp ?? udp)?.on('error', tell);
  const ready =
    udp && new Promise<void>((done) => udp.on('message', tell).connect(port, address, done));
  return {
    send: async (text: string): Promise<void> => {
      await ready;
      if (udp) udp.send(text);
      else tcp?.write(text);
    },
    end: () => void tcp?.end(),
    close: () => void (tcp ? tcp.destroy() : udp?.close()),
    next: async (limitMs = timeoutMs): Promise<string> => {
      const timer = setTimeout(tell, limitMs, 'timeout');
      if (events.length === 0) await new Promise<void>((done) => (wake = done));
      clearTimeout(timer);
      return events.shift() as string;
    },
  };
}

const opened = new Map<string, ReturnType<typeof open>>();
const kept = (id: string) => opened.get(id) as ReturnType<typeof open>;
const servers = new Map<number, () => void>();
let isTalking = false;

const commands = {
  /** Over a new connection each time. Counts the answers, and ends at the first timeout. */
  async ask(target: Target, times = 1, bytes = 3, limitMs = timeoutMs) {
    const counts: Record<string, number> = {};
    for (let count = 0; count < times && counts['timeout'] === undefined; count += 1) {
      const connection = open(target);
      await connection.send('x'.repeat(bytes));
      const answer = await connection.next(limitMs);
      counts[answer] = (counts[answer] ?? 0) + 1;
      connection.close();
    }
    return counts;
  },
  open: async (id: string, target: Target) => void opened.set(id, open(target)),
  send: (id: string, text: string) => kept(id).send(text),
  end: async (id: string) => kept(id).end(),
  next: (id: string) => kept(id).next(),
  say: (id: string, text = 'who') =>
    kept(id)
      .send(text)
      .then(() => kept(id).next()),
  /** One message after the other until `stopTalking`. Returns the different answers. */
  async talk(id: string, text?: string) {
    const answers = new Set<string>();
    for (isTalking = true; isTalking;) answers.add(await commands.say(id, text));
    return [...answers];
  },
  stopTalking: async () => void (isTalking = false),
  /** The different datagrams that its servers got. */
  received: async () => [...received],
  /** Its servers speak first to these clients. */
  async push(clients: readonly string[]) {
    for (const [socket, client] of accepted) if (clients.includes(client)) socket.write('pushed');
  },
  /** How many open connections of its servers were reset since the last call. Waits for the expected ones. */
  async takeResets(expected = 0) {
    const signal = AbortSignal.timeout(timeoutMs);
    while (resetCount < expected && !signal.aborted)
      await once(resets, 'reset', { signal }).catch(() => undefined);
    return [resetCount, (resetCount = 0)][0];
  },
  /** One datagram, which may be a broadcast. */
  async shout({ address, port }: Target, text: string, from: string) {
    const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4');
    await once(socket.bind(0, from), 'listening');
    socket.setBroadcast(true);
    await new Promise((done) => socket.send(text, port, address, done));
    socket.close();
  },
  listen: async (port: number) => void servers.set(port, await serve(port)),
  stopListening: async (port: number) => servers.get(port)?.(),
};
export type TalkerCommands = typeof commands;

const listening = Promise.all(ports.map(Number).map(serve));
process.on('message', ([id, command, ...values]: [number, keyof TalkerCommands, ...unknown[]]) => {
  const run = commands[command] as (...all: unknown[]) => Promise<unknown>;
  void listening.then(() => run(...values)).then((result) => process.send?.([id, result]));
});
