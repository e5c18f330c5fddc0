// A host's end. It tries the gateway's port at each address of a manager, then port 443, and then
// both through its proxy.

import { once } from 'node:events';
import { isIPv6, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ManagerAddress } from '@skein/contracts';
import type { WebSocket } from 'ws';
import { firstSuccess } from './first-success';
import { admitted, greetingSchema, httpsPort, nextMessage, proofOf } from './protocol';
import { relayPath, socketOptions, type RelayAccess, type Target } from './protocol';

export interface Relay {
  readonly stream: Duplex;
  /** The address of this machine as the manager sees it, and as it is here. */
  readonly seenAddress: string;
  readonly ownAddress: string;
  readonly isProxied: boolean;
}

export type Reachable = Pick<ManagerAddress, 'address' | 'otherAddresses'>;

/** Port 443 may be the user's web server, which need not be asked while a better way answers. */
export const headStartMs = 300;
export const connectLimitMs = 5_000;
const pingEveryMs = 2_000;
/** A connection ends without a sign when the router gets another address. */
const maxSilentPings = 3;

export const addressesOf = ({ address, otherAddresses = [] }: Reachable): string[] => [
  address,
  ...otherAddresses,
];

/** The signal ends the attempt, and later the connection. That alone keeps no process running. */
export function openRelay(
  manager: Reachable,
  target: Target,
  { gatewayPort, gossipKey = '', proxy }: RelayAccess,
  signal: AbortSignal,
): Promise<Relay> {
  const routes = [undefined, ...(proxy === undefined ? [] : [proxy])].flatMap((through) =>
    [gatewayPort, httpsPort].map((port) => ({ port, through })),
  );
  const ways = routes.flatMap(({ port, through }, rank) =>
    addressesOf(manager).map((address) => {
      const url = `wss://${isIPv6(address) ? `[${address}]` : address}:${port}${relayPath}${target}`;
      const open = (own: AbortSignal) => openAt(url, { gossipKey, proxy: through }, own);
      return { afterMs: rank * headStartMs, open };
    }),
  );
  return firstSuccess(ways, signal);
}

async function openAt(
  url: string,
  { gossipKey, proxy }: { gossipKey: string; proxy: string | undefined },
  signal: AbortSignal,
): Promise<Relay> {
  // Most hosts never need these.
  const [{ createWebSocketStream, WebSocket }, { Agent }] = await Promise.all([
    import('ws'),
    import('node:https'),
  ]);
  signal.throwIfAborted();
  const webSocket = new WebSocket(url, {
    ...socketOptions,
    agent: new Agent({ proxyEnv: { HTTPS_PROXY: proxy }, timeout: connectLimitMs }),
    // The certificate may be that of any proxy. What is carried checks the manager's own.
    rejectUnauthorized: false,
    // A mask protects proxies from scripts in browsers. Zeros spare both ends the work.
    generateMask: (mask) => void mask.fill(0),
  });
  const stream = createWebSocketStream(webSocket, { readableObjectMode: true });
  stream.on('error', () => undefined);
  const end = (): void => void stream.destroy();
  signal.addEventListener('abort', end);
  stream.on('close', () => signal.removeEventListener('abort', end));
  const limit = AbortSignal.any([signal, AbortSignal.timeout(connectLimitMs)]);
  try {
    const [{ socket }] = (await once(webSocket, 'upgrade', { signal: limit })) as [
      { socket: Socket },
    ];
    const greeting = greetingSchema.parse(JSON.parse(String(await nextMessage(stream, limit))));
    stream.write(proofOf(gossipKey, greeting.challenge));
    if (String(await nextMessage(stream, limit)) !== admitted) throw new Error('not admitted');
    endWhenSilent(webSocket);
    const { seenAddress } = greeting;
    const ownAddress = socket.unref().localAddress ?? '';
    return { stream, seenAddress, ownAddress, isProxied: proxy !== undefined };
  } catch (thrown) {
    end();
    throw thrown;
  }
}

/** The pings also keep proxies and NATs from closing an idle connection. */
function endWhenSilent(webSocket: WebSocket): void {
  let silentPings = 0;
  const heard = (): void => void (silentPings = 0);
  const timer = setInterval(() => {
    silentPings += 1;
    if (silentPings > maxSilentPings) webSocket.terminate();
    else webSocket.ping();
  }, pingEveryMs).unref();
  webSocket.on('pong', heard).on('message', heard);
  webSocket.on('close', () => clearInterval(timer));
}
