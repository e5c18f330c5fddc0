// Forwards the engine's plugin calls to the agent, and sends a call again if the agent ends before it has answered. The engine would
// repeat it too, but with an empty body (moby, pkg/plugins/client.go, from 20.10 to 29).
// While the agent is away, the proxy refuses the calls itself.

import { createConnection, createServer, type Server, type Socket } from 'node:net';
import type { AgentPresence } from './agent-presence';
import { replyWithoutAgent } from './plugin-core/fixed-replies';

const retryMs = 50;
/** How often a waiting call checks whether the agent is away. */
const checkEveryMs = 500;
/** A call is refused when this many agents have accepted it and ended. */
const maxAgents = 5;
const quietMs = 1_000;
/** Needed because the engine waits for an answer without a timeout, and holds a lock meanwhile. */
const callLimitMs = 120_000;

export type Proxy = Server & { readonly isIdle: () => boolean };

/** Returns a server, to listen on the socket that the engine calls. */
export function proxyTo(agentSocket: string, presence: AgentPresence): Proxy {
  const connections = new Set<EngineConnection>();
  const server = createServer((engine) => {
    const connection = new EngineConnection(engine, agentSocket, presence);
    connections.add(connection);
    engine.on('close', () => connections.delete(connection));
  });
  // If a connection cannot be accepted, the engine retries.
  server.on('error', () => undefined);
  return Object.assign(server, { isIdle: () => [...connections].every((each) => each.isIdle) });
}

/** Handles one call at a time, as in HTTP/1.1: data that arrives after an answer starts the next call. */
class EngineConnection {
  #agent: Socket | undefined;
  #call: Buffer[] = [];
  #isAnswered = true;
  #beganAt = 0;
  #endedAgents = 0;
  #nextCheck: NodeJS.Timeout | undefined;

  constructor(
    private readonly engine: Socket,
    private readonly agentSocket: string,
    private readonly presence: AgentPresence,
  ) {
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
      this.#endedAgents = 0;
      this.#checkIn(this.presence.wasAway ? 0 : checkEveryMs);
    }
    this.#call.push(chunk);
    if (this.#agent === undefined) this.#send();
    else this.#agent.write(chunk);
  }

  #send(): void {
    if (this.#isAnswered || this.engine.destroyed || this.#agent !== undefined) return;
    // A frozen agent would carry out the call long after it was refused.
    if (this.presence.wasAway) return;
    const agent = createConnection(this.agentSocket, () =>
      agent.once('close', () => (this.#endedAgents += 1)),
    );
    this.#agent = agent;
    for (const chunk of this.#call) agent.write(chunk);
    // The agent writes an answer in one piece, so none is incomplete.
    agent.on('data', (chunk: Buffer) => {
      this.presence.answered();
      this.#answer(chunk);
    });
    agent.on('error', () => agent.destroy());
    agent.on('close', () => {
      this.#agent = undefined;
      setTimeout(() => this.#send(), retryMs);
    });
  }

  #answer(data: Buffer | string): void {
    this.#isAnswered = true;
    clearTimeout(this.#nextCheck);
    this.engine.write(data);
  }

  #checkIn(ms: number): void {
    this.#nextCheck = setTimeout(() => void this.#check(), ms);
  }

  async #check(): Promise<void> {
    const call = this.#call;
    const isAway = await this.presence.isAway();
    if (call !== this.#call || this.#isAnswered || this.engine.destroyed) return;
    const isOverdue = performance.now() - this.#beganAt > callLimitMs;
    const method = methodOf(Buffer.concat(call));
    if (method !== undefined && (isAway || isOverdue || this.#endedAgents >= maxAgents)) {
      this.#agent?.destroy();
      this.presence.refused();
      this.#answer(answerWithoutAgent(method));
    } else {
      this.#send();
      this.#checkIn(checkEveryMs);
    }
  }
}

/** Returns undefined until the whole call has arrived. */
function methodOf(call: Buffer): string | undefined {
  const bodyAt = call.indexOf('\r\n\r\n') + 4;
  const head = call.toString('latin1', 0, bodyAt);
  const bodyBytes = Number(/^content-length: *(\d+)/im.exec(head)?.[1] ?? 0);
  return call.length < bodyAt + bodyBytes ? undefined : /^\w+ \/(\S*)/.exec(head)?.[1];
}

function answerWithoutAgent(method: string): string {
  const body = replyWithoutAgent(method);
  return `HTTP/1.1 200 OK\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}
