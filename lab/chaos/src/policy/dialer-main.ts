// Runs in the test cluster's namespaces. One process has the servers and clients of all containers and hosts.

import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, Socket, type Server } from 'node:net';
import { inNamespace, loadLibc, openSocket, type Libc } from '@skein/netlink';
import { answerCalls } from '../process-calls';
import { ports, type Port } from './model';

export interface Dial extends Port {
  /** The path of the client's namespace. */
  readonly netns: string;
  readonly address: string;
  /** A TCP connection that gets an answer stays open under this id. */
  readonly keep?: string | undefined;
  /** The client's address. */
  readonly source?: string | undefined;
  /** `address` is a multicast or broadcast address. The answer is a flow of its own, so the client's port is fixed. */
  readonly isToGroup?: boolean | undefined;
}

interface Served extends Port {
  /** A socket for both families gets no IPv4 multicast. */
  readonly isIpv4Only?: boolean;
}

const [AF_INET, AF_INET6, SOCK_STREAM] = [2, 10, 1];
const dialsAtOnce = 32;
/** On the server's port, the client would hear its own question. */
const groupPortOffset = 1_000;
const patienceMs = 4_000;
const refusals = ['ECONNREFUSED', 'ECONNRESET', 'EPIPE'];

/** The name of the server, `refused`, `timeout`, or the code of another error. */
function outcomeOf(socket: Socket | UdpSocket, limitMs: number): Promise<string> {
  return new Promise((resolve) => {
    const event = socket instanceof Socket ? 'data' : 'message';
    const end = (outcome: string): void => {
      clearTimeout(timer);
      socket.off(event, onData).off('error', onError);
      resolve(outcome);
    };
    const onData = (data: Buffer): void => end(String(data));
    const onError = ({ code = '' }: NodeJS.ErrnoException): void =>
      end(refusals.includes(code) ? 'refused' : code);
    const timer = setTimeout(end, limitMs, 'timeout');
    socket.on(event, onData).on('error', onError);
  });
}

export class Dialer {
  readonly #servers = new Map<string, (Server | UdpSocket)[]>();
  readonly #kept = new Map<string, Socket>();
  #isRepeating = false;
  #repeated: Promise<string[][]> = Promise.resolve([]);

  constructor(private readonly libc: Libc) {}

  /** Its servers answer each message with `name`. */
  async serve(name: string, netns: string, served: readonly Served[] = ports): Promise<void> {
    const servers = served.map(async ({ protocol, port, isIpv4Only = false }) => {
      if (protocol === 'udp') {
        const socket = this.#bind(netns, !isIpv4Only, port);
        return socket.on('message', (_, from) => socket.send(name, from.port, from.address));
      }
      const server = createServer((socket) =>
        socket.on('error', () => undefined).on('data', () => socket.write(name)),
      );
      inNamespace(this.libc, netns, () => server.listen(port));
      await once(server, 'listening');
      return server;
    });
    this.#servers.set(name, await Promise.all(servers));
  }

  stopServing(name: string): void {
    for (const server of this.#servers.get(name) ?? []) server.close();
    this.#servers.delete(name);
  }

  async dial(dials: readonly Dial[], limitMs = patienceMs): Promise<string[]> {
    const outcomes: string[] = [];
    const queue = dials.entries();
    const work = async (): Promise<void> => {
      for (const [at, dial] of queue) outcomes[at] = await this.#dial(dial, limitMs);
    };
    await Promise.all(Array.from({ length: dialsAtOnce }, work));
    return outcomes;
  }

  /** Until `stopRepeating`, talks on these kept connections, and makes these calls. */
  repeat(ids: readonly string[], dials: readonly Dial[]): void {
    this.#isRepeating = true;
    const attempts = [
      ...ids.map((id) => () => this.#say(id)),
      ...dials.map((dial) => () => this.#dial(dial, 50)),
    ];
    const repeat = async (attempt: () => Promise<string>): Promise<string[]> => {
      const outcomes = new Set<string>();
      do {
        outcomes.add(await attempt());
        await new Promise(setImmediate);
      } while (this.#isRepeating);
      return [...outcomes];
    };
    this.#repeated = Promise.all(attempts.map(repeat));
  }

  /** The different outcomes of each. */
  stopRepeating(): Promise<string[][]> {
    this.#isRepeating = false;
    return this.#repeated;
  }

  say(ids: readonly string[]): Promise<string[]> {
    return Promise.all(ids.map((id) => this.#say(id)));
  }

  /** What happens to these kept connections while they send nothing. */
  listen(ids: readonly string[]): Promise<string[]> {
    const sockets = ids.map((id) => this.#kept.get(id) as Socket);
    return Promise.all(
      sockets.map(async (each) => (each.destroyed ? 'refused' : outcomeOf(each, patienceMs))),
    );
  }

  hangUp(ids: readonly string[]): void {
    for (const id of ids) {
      this.#kept.get(id)?.destroy();
      this.#kept.delete(id);
    }
  }

  /** With a look-up that answers at once, Node creates the socket before it leaves the namespace. */
  #bind(netns: string, isIpv6: boolean, port: number, source?: string): UdpSocket {
    const socket = createSocket({
      type: isIpv6 ? 'udp6' : 'udp4',
      lookup: (address, _, done) => done(null, address, isIpv6 ? 6 : 4),
    });
    return inNamespace(this.libc, netns, () => socket.bind(port, source));
  }

  async #say(id: string): Promise<string> {
    const socket = this.#kept.get(id) as Socket;
    if (socket.destroyed) return 'refused';
    socket.write('?');
    return outcomeOf(socket, patienceMs);
  }

  async #dial(dial: Dial, limitMs: number): Promise<string> {
    const { netns, address, protocol, port, keep, source, isToGroup } = dial;
    const isIpv6 = address.includes(':');
    if (protocol === 'udp') {
      const socket = this.#bind(netns, isIpv6, isToGroup ? port + groupPortOffset : 0, source);
      const outcome = outcomeOf(socket, limitMs);
      if (isToGroup) {
        socket.setBroadcast(true);
        socket.send('?', port, address);
      } else socket.once('connect', () => socket.send('?')).connect(port, address);
      return outcome.finally(() => socket.close());
    }
    const family = isIpv6 ? AF_INET6 : AF_INET;
    const fd = inNamespace(this.libc, netns, () => openSocket(this.libc, family, SOCK_STREAM));
    const socket = new Socket({ fd }).on('error', () => undefined);
    socket.connect({ port, host: address, localAddress: source }, () => socket.write('?'));
    const outcome = await outcomeOf(socket, limitMs);
    if (keep !== undefined && this.#servers.has(outcome)) this.#kept.set(keep, socket);
    else socket.destroy();
    return outcome;
  }
}

export async function runDialer(): Promise<void> {
  await answerCalls(new Dialer(await loadLibc()));
}
