// The connections that this host holds for `skein forward`. They start in the namespace of the container's network, at its gateway address.
// The kernel checks only what that namespace forwards, so this class enforces the policy for them.

import { once } from 'node:events';
import type { Socket } from 'node:net';
import { SendWindow } from '@skein/basics';
import {
  forwardLimits,
  SkeinError,
  type connectForwardContract,
  type ParsedRequestOf,
  type ShareEndpoint,
} from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { allowsForward } from '@skein/share';
import type { HostState } from '@skein/agent';
import { connectionClosed, ForwardedConnection, type HostLimits } from './forwarded-connection';

export interface ForwardsOptions extends Pick<HostState, 'hostId' | 'share' | 'time'> {
  /** Resolves when the NATS server has all that was sent before. */
  readonly flush: () => Promise<void>;
  readonly endpoint: (id: string) => ShareEndpoint | undefined;
  /** A socket in the namespace of a network, for this address. */
  readonly socketIn: (vni: number, address: string) => Promise<Socket>;
}

type Request = ParsedRequestOf<typeof connectForwardContract>;
type Reference = Pick<Request, 'forward' | 'token'>;

interface Entry extends Request {
  readonly connection: ForwardedConnection;
  /** Resolves with the container's address. */
  readonly connected: Promise<string>;
  cancelTimer?: () => void;
}

/** The container is on this host, so it answers at once or not at all. */
const connectMs = 3_000;

export class Forwards {
  readonly #entries = new Map<string, Entry>();
  readonly #window: SendWindow;
  readonly #limits: HostLimits = {
    take: (bytes) => this.#take(bytes),
    isFull: () => this.#isFull(),
  };

  constructor(private readonly options: ForwardsOptions) {
    this.#window = new SendWindow(options.time);
  }

  /** Returns the container's address. A request that is repeated gets the same connection. */
  async connect(request: Request): Promise<string> {
    const { vni, address } = this.#targetOf(request);
    const socket = await this.options.socketIn(vni, address);
    try {
      const known = this.#entries.get(request.forward);
      if (known === undefined) return await this.#add(request, socket).connected;
      socket.destroy();
      return await known.connected;
    } catch (thrown) {
      socket.destroy();
      this.close(request);
      throw thrown;
    }
  }

  /** Each use keeps the connection open for a while longer. */
  use({ forward, token }: Reference): ForwardedConnection {
    const entry = this.#entries.get(forward);
    if (entry?.token !== token)
      throw connectionClosed(
        'its container has stopped, the policy forbids it, or its host has restarted',
      );
    entry.cancelTimer?.();
    entry.cancelTimer = this.options.time.after(forwardLimits.idleMs, () =>
      this.#remove(entry, 'its client is gone'),
    );
    return entry.connection;
  }

  close({ forward, token }: Reference): void {
    const entry = this.#entries.get(forward);
    if (entry?.token === token) this.#remove(entry, 'its client has closed it');
  }

  /** Invariant (P10): called before a share is confirmed. It also lets go of the namespace of a network that this host leaves. */
  closeForbidden(): void {
    for (const entry of this.#entries.values()) {
      try {
        this.#targetOf(entry);
      } catch (thrown) {
        this.#remove(entry, SkeinError.from(thrown).message);
      }
    }
  }

  stop(): void {
    for (const entry of this.#entries.values()) this.#remove(entry, "the host's agent stops");
  }

  #add(request: Request, socket: Socket): Entry {
    // Again, since the share may have changed while the socket was opened.
    const { address } = this.#targetOf(request);
    const limit = forwardLimits.connectionsOfHost;
    if (this.#entries.size >= limit) {
      const message = `Host ${this.options.hostId} already has ${limit} forwarded connections`;
      throw new SkeinError('limit_reached', message, { facts: { limit } });
    }
    const connection = new ForwardedConnection(socket, this.#limits, this.options.time);
    const signal = AbortSignal.timeout(connectMs);
    const connected = once(socket.connect(request.port, address), 'connect', { signal }).then(
      () => address,
      ({ code }: NodeJS.ErrnoException) => {
        const what = code === 'ECONNREFUSED' ? 'refuses connections' : 'does not answer';
        throw new SkeinError('connect_failed', `Port ${request.port} of ${address} ${what}`);
      },
    );
    const entry = { ...request, connection, connected };
    this.#entries.set(request.forward, entry);
    this.use(request);
    return entry;
  }

  /** Throws unless the endpoint is on this host, and the policy allows the connection. */
  #targetOf({ endpointId, port }: Request): { vni: number; address: string } {
    const { hostId, share, endpoint: find } = this.options;
    const { networks, rules = [] } = share();
    const endpoint = find(endpointId);
    const network = networks.find(({ id }) => id === endpoint?.networkId);
    if (endpoint?.host !== hostId || network === undefined)
      throw new SkeinError('connect_failed', `the container does not run on host ${hostId}`);
    const own = rules.filter(({ networkId }) => networkId === network.id);
    if (!allowsForward(network, own, { selectors: endpoint.selectors, port }))
      throw new SkeinError('forbidden', `the policy of network ${network.name} forbids it`);
    const [first = ''] = endpoint.addresses;
    return { vni: network.vni, address: withoutPrefix(first) };
  }

  #remove(entry: Entry, reason: string): void {
    this.#entries.delete(entry.forward);
    entry.cancelTimer?.();
    entry.connection.close(reason);
  }

  #take(waitingBytes: number): number {
    const bytes = this.#window.roomFor(waitingBytes);
    if (bytes === 0) return 0;
    const free = this.#window.take(bytes);
    const arrived = (): void => {
      free();
      this.#pumpAll();
    };
    this.options.time.soon(() => void this.options.flush().then(arrived, arrived));
    return bytes;
  }

  #isFull(): boolean {
    let heldBytes = 0;
    for (const { connection } of this.#entries.values()) heldBytes += connection.heldBytes;
    return heldBytes >= forwardLimits.heldBytesOfHost;
  }

  /** A connection that gets data goes to the end of the queue, so that a dump does not starve the others. */
  #pumpAll(): void {
    for (const entry of [...this.#entries.values()]) {
      if (!entry.connection.pump()) continue;
      this.#entries.delete(entry.forward);
      this.#entries.set(entry.forward, entry);
    }
  }
}
