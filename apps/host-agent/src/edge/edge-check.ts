// The edge check: an HTTP server that tells load balancers and keepalived whether this host can
// serve a published port now. It answers from memory, and needs no manager.

import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type Server, type Socket } from 'node:net';
import { limitConnections } from '@skein/machine';
import { fault, type Fault } from '@skein/problems';
import { parsePorts, type SharedPort } from '@skein/share';
import type { HostAgentConfig } from '../host-agent.config';
import { skipProxyHeader } from './proxy-header';
import { edgeRefusal, type EdgeFacts } from './edge-verdict';

export type EdgeSettings = Pick<
  HostAgentConfig,
  'edgeCheckPort' | 'edgeCheckAddress' | 'shutdownDelayMs'
>;
export type FindFacts = () => Promise<Omit<EdgeFacts, 'isShuttingDown'>>;

/** The port may be open to the internet, and its clients must not use up the agent's files. */
const maxConnections = 256;
const idleMs = 5_000;
const portsPath = /^\/ports\/(?<ports>.+?)\/?$/;

export class EdgeCheck {
  faults: readonly Fault[] = [];
  #server: Server | undefined;
  #sockets: Iterable<Socket> = [];
  #state: 'new' | 'started' | 'stopped' = 'new';
  #isShuttingDown = false;

  constructor(
    private readonly settings: EdgeSettings,
    private readonly findFacts: FindFacts,
  ) {}

  /**
   * To be called when a share has been programmed. Until then the port stays closed: a restarted
   * agent knows nothing yet, and a "no" would move the address although the kernel still serves.
   */
  start(): Promise<void> {
    if (this.#state !== 'new') return Promise.resolve();
    this.#state = 'started';
    return this.open();
  }

  /** To be called regularly, since the port may be in use for a while. Never rejects. */
  async open(): Promise<void> {
    const { edgeCheckPort: port, edgeCheckAddress: address } = this.settings;
    if (port === undefined || this.#state !== 'started' || this.#server !== undefined) return;
    const http = createHttpServer((request, response) => {
      void this.#answer(request.url ?? '').then(([status, text]) =>
        response.writeHead(status, { 'content-type': 'text/plain' }).end(`${text}\n`),
      );
    });
    const server = (this.#server = createServer({ allowHalfOpen: true }, (socket) => {
      socket.setTimeout(idleMs, () => socket.destroy()).on('error', () => undefined);
      void skipProxyHeader(socket).then(() => {
        http.emit('connection', socket);
        socket.resume();
      });
    }));
    this.#sockets = limitConnections(
      server.on('error', () => undefined),
      maxConnections,
    );
    try {
      await once(server.listen(port, address), 'listening');
      this.faults = [];
    } catch (thrown) {
      this.#server = undefined;
      const cause =
        (thrown as NodeJS.ErrnoException).code === 'EADDRINUSE'
          ? `another program has port ${port}/tcp`
          : `the agent cannot listen at ${address}`;
      this.faults = [fault('port_lost.edge', { cause })];
    }
  }

  /** Fails all further checks. Returns how long the shutdown must wait for their callers. */
  announceShutdown(): number {
    this.#isShuttingDown = true;
    return this.#server === undefined ? 0 : this.settings.shutdownDelayMs;
  }

  stop(): void {
    this.#state = 'stopped';
    this.#server?.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #answer(url: string): Promise<[status: number, text: string]> {
    const [path = ''] = url.toLowerCase().split('?');
    const text = portsPath.exec(path)?.groups?.['ports'];
    if (text === undefined && path !== '/')
      return [404, 'Path not found: ask for / or /ports/PORT, such as /ports/443'];
    let ports: SharedPort[];
    try {
      ports = text === undefined ? [] : parsePorts(decodeURIComponent(text));
    } catch (thrown) {
      return [400, (thrown as Error).message];
    }
    const facts = { ...(await this.findFacts()), isShuttingDown: this.#isShuttingDown };
    const refusal = edgeRefusal(facts, ports);
    return refusal === undefined ? [200, 'yes'] : [503, `no: ${refusal}`];
  }
}
