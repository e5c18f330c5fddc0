// Ports on this machine that lead to NATS or to the gateway of a manager, by the best way that
// answers. Neither client takes a connection that another has opened. Both still check the
// manager's certificate, which is valid for the loopback address.

import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { firstSuccess, type Way } from './first-success';
import { loopback } from './packet-stream';
import { joinStreams, type RelayAccess } from './protocol';
import { addressesOf, connectLimitMs, headStartMs, openRelay } from './relay-client';
import type { Reachable, Relay } from './relay-client';

interface Opened {
  readonly stream: Duplex;
  readonly relay?: Relay;
}

interface Port {
  manager: Reachable;
  readonly directPort: number | undefined;
  readonly number: Promise<number>;
}

export class ManagerPorts {
  /** By the manager's address. */
  readonly #ports = new Map<string, Port>();
  /** By local port: how its last connection was made. */
  readonly #relays = new Map<number, Relay | undefined>();

  constructor(
    private readonly target: 'nats' | 'gateway',
    private readonly access: RelayAccess,
  ) {}

  /**
   * Returns `address:port`. The port stays the same for a manager, and keeps no process running.
   * With `directPort`, each connection first tries that port of the manager.
   */
  async placeOf(manager: Reachable, directPort?: number): Promise<string> {
    const port = this.#ports.getOrInsertComputed(manager.address, (address) => ({
      manager,
      directPort,
      number: this.#listen(address),
    }));
    port.manager = manager;
    return `${loopback}:${await port.number}`;
  }

  /** Takes a URL with such a place. Undefined if its last connection was direct. */
  relayAt(url: string): Relay | undefined {
    return this.#relays.get(Number(new URL(url).port));
  }

  async #listen(address: string): Promise<number> {
    const server = createServer({ noDelay: true }, (client) => void this.#serve(client, address));
    await once(server.unref().listen({ host: loopback, port: 0 }), 'listening');
    return (server.address() as AddressInfo).port;
  }

  async #serve(client: Socket, address: string): Promise<void> {
    const { target, access } = this;
    const { manager, directPort } = this.#ports.get(address)!;
    const { localPort = 0 } = client.unref();
    const gone = new AbortController();
    const giveUp = (): void => gone.abort();
    client.on('error', giveUp).on('close', giveUp);
    // A server that restarts is found again at once, also while port 443 lets the relay wait.
    let isRelayPending = true;
    const direct = (directPort === undefined ? [] : addressesOf(manager)).map(
      (host): Way<Opened> => ({
        afterMs: 0,
        open: (signal) =>
          repeatWhile(
            () => isRelayPending,
            () => openDirectly(host, directPort!, signal),
            signal,
          ),
      }),
    );
    const relayed: Way<Opened> = {
      afterMs: direct.length > 0 ? headStartMs : 0,
      open: (signal) =>
        openRelay(manager, target, access, signal)
          .then((relay) => ({ stream: relay.stream, relay }))
          .finally(() => (isRelayPending = false)),
    };
    try {
      const { stream, relay } = await firstSuccess([...direct, relayed], gone.signal);
      // From now on, what the client has sent last must still arrive.
      client.off('close', giveUp);
      this.#relays.set(localPort, relay);
      joinStreams(client, stream);
    } catch {
      client.destroy();
    }
  }
}

async function repeatWhile(
  mayRepeat: () => boolean,
  open: () => Promise<Opened>,
  signal: AbortSignal,
): Promise<Opened> {
  for (;;) {
    try {
      return await open();
    } catch (thrown) {
      if (!mayRepeat()) throw thrown;
      await delay(headStartMs, undefined, { signal });
    }
  }
}

/** Some firewalls accept each connection themselves. So only the server's first bytes count. */
async function openDirectly(host: string, port: number, signal: AbortSignal): Promise<Opened> {
  const socket = connect({ host, port, noDelay: true, signal, timeout: connectLimitMs });
  socket.on('error', () => undefined).on('timeout', () => socket.destroy(new Error('no answer')));
  await once(socket, 'readable');
  if (socket.readableLength === 0) throw new Error('the connection was closed');
  return { stream: socket.setTimeout(0).unref() };
}
