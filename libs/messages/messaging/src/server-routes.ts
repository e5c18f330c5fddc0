// Asks a NATS server which other servers it has routes to. It names them in its greeting, and again
// at each change. The client drops the list of a greeting that came before TLS began. Newer servers
// repeat it after the sign-in. From an older one, a second connection reads it.

import { on, once } from 'node:events';
import { connect } from 'node:net';
import { connect as startTls } from 'node:tls';
import type { NatsConnection, ServerInfo } from '@nats-io/transport-node';
import { hostOf, type Reach } from './server-choice';

const answerTimeoutMs = 5_000;
/** A greeting has a few hundred bytes. */
const maxGreetingBytes = 65_536;

/** `connect_info` marks the repetition after the sign-in. */
type Greeting = ServerInfo & { readonly connect_info?: boolean };

export class ServerRoutes {
  /** The client replaces its `info` with each connection and each change. */
  readonly #greetings = new WeakMap<ServerInfo, Greeting>();
  #isAsking = false;

  constructor(private readonly connection: NatsConnection) {}

  /** The addresses that the server advertises. Undefined until it has told them. */
  get advertised(): readonly string[] | undefined {
    const { info } = this.connection;
    const told = info && (isComplete(info) ? info : this.#greetings.get(info));
    return told && (told.connect_urls ?? []);
  }

  /** A server that has never had a route names no server, and not even itself. */
  get reach(): Reach | undefined {
    const { advertised } = this;
    return advertised?.length === 0 ? [this.connection.getServer()] : advertised?.toSorted();
  }

  /** Asks the server, unless it has told its routes. They stay unknown if it does not answer. */
  async learn(): Promise<void> {
    if (this.#isAsking || this.advertised !== undefined) return;
    this.#isAsking = true;
    const signal = AbortSignal.timeout(answerTimeoutMs);
    try {
      // A server that repeats its greeting has done so before it answers this ping.
      await Promise.race([this.connection.flush(), once(signal, 'abort')]);
      const { info } = this.connection;
      if (info === undefined || isComplete(info) || signal.aborted) return;
      const greeting = await readGreeting(this.connection.getServer(), signal);
      // One name may stand for several servers.
      if (greeting.server_id === info.server_id) this.#greetings.set(info, greeting);
    } catch {
      // The caller asks again.
    } finally {
      this.#isAsking = false;
    }
  }
}

/** Whether the client has kept all that the server has said about its routes. */
function isComplete(info: Greeting): boolean {
  const hasTls = info.tls_required === true || info.tls_available === true;
  const isInCluster = info.cluster !== undefined;
  return info.connect_urls !== undefined || info.connect_info === true || !hasTls || !isInCluster;
}

/** Nothing proves who has sent a greeting. A server that it names must still show a certificate. */
async function readGreeting(server: string, signal: AbortSignal): Promise<Greeting> {
  const port = Number(server.split(':').at(-1));
  const socket = connect({ host: hostOf(server), port, signal }).on('error', () => undefined);
  try {
    let line = '';
    for await (const [chunk] of on(socket, 'data', { close: ['close'] })) {
      line += String(chunk);
      if (line.endsWith('\r\n') || line.length > maxGreetingBytes) break;
    }
    const greeting = JSON.parse(line.replace(/^INFO /, '')) as Greeting;
    // The server logs an error for a client that leaves before TLS. Nothing is sent over it.
    const secure = startTls({ socket, rejectUnauthorized: false }).on('error', () => undefined);
    await once(secure, 'secureConnect', { signal });
    await once(secure.end().resume(), 'close', { signal });
    return greeting;
  } finally {
    socket.destroy();
  }
}
