// Forwards the engine's plugin calls to the agent, and sends a call again if the agent ends before it has answered. The engine would
// repeat it too, but with an empty body (moby, pkg/plugins/client.go, from 20.10 to 29).

import { createConnection, createServer, type Server, type Socket } from 'node:net';

const retryMs = 50;
const quietMs = 1_000;
/** Needed because the engine waits for an answer without a timeout, and holds a lock meanwhile. */
const callLimitMs = 120_000;

export type Proxy = Server & { readonly isIdle: () => boolean };

/** Returns a server, to listen on the socket that the engine calls. */
export function proxyTo(agentSocket: string): Proxy {
  const connections = new Set<EngineConnection>();
  const server = createServer((engine) => {
    const connection = new EngineConnection(engine, agentSocket);
    connections.add(connection);
    engine.on('close', () => connections.delete(connection));
  });
  // If a connection cannot be accepted, the engine retries.
  server.on('error', () => undefined);
  return Object.assign(server, { isIdle: () => [...connections].every((each) => each.isIdle) });
}

/** Handles one call at a time, as in HTTP/1.1: data that arrives after an answer starts the next call. */
class EngineConnection {
  readonly #engine: Socket;
  readonly #agentSocket: string;
  #agent: Socket | undefined;
  #call: Buffer[] = [];
  #isAnswered = true;
  #beganAt = 0;

  constructor(engine: Socket, agentSocket: string) {
    this.#engine = engine;
    this.#agentSocket = agentSocket;
    engine.on('data', (chunk: Buffer) => this.#receive(chunk));
    engine.on('error', () => engine.destroy());
    engine.on('close', () => this.#agent?.destroy());
  }

  /** An engine makes the calls for one container right after each other, and would repeat one without its body if the connection broke. */
  get isIdle(): boolean {
    return this.#isAnswered && performance.now() - this.#beganAt > quietMs;
  }

  #receive(chunk: Buffer): void {
    if (this.#isAnswered) {
      this.#isAnswered = false;
      this.#call = [];
      this.#beganAt = performance.now();
    }
    this.#call.push(chunk);
    if (this.#agent === undefined) this.#send();
    else this.#agent.write(chunk);
  }

  #send(): void {
    const agent = createConnection(this.#agentSocket);
    this.#agent = agent;
    for (const chunk of this.#call) agent.write(chunk);
    // The agent writes an answer in one piece, so none is incomplete.
    agent.on('data', (chunk: Buffer) => {
      this.#isAnswered = true;
      this.#engine.write(chunk);
    });
    agent.on('error', () => agent.destroy());
    agent.on('close', () => this.#agentClosed());
  }

  #agentClosed(): void {
    if (this.#isAnswered) this.#agent = undefined;
    else if (performance.now() - this.#beganAt > callLimitMs) this.#engine.destroy();
    else setTimeout(() => !this.#engine.destroyed && this.#send(), retryMs);
  }
}
