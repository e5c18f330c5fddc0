// How `skein doctor` tells a machine that is off from a process that is stopped or frozen. It sends no token and no credential.

import { createConnection } from 'node:net';
import { sendWithNode } from '../client/send-http';
import { outputOf } from '../machine/programs';
import { limitMs, shortLimitMs } from './time-limits';

/** `refused`: the machine runs, but nothing listens. `silent`: the kernel accepts the connection, but no process answers. */
export type PortState = 'open' | 'refused' | 'silent' | 'unreachable';

/** `untrusted`: another authority has signed its certificate. `open`: it answers, but the cluster behind it does not. */
export type GatewayState = PortState | 'ready' | 'untrusted';

export interface Port {
  readonly address: string;
  readonly port: number;
  /** The server sends data before the client does, as NATS does. */
  readonly greets?: boolean;
}

export function probePort({ address: host, port, greets = false }: Port): Promise<PortState> {
  const socket = createConnection({ host, port });
  // On a busy machine, the timer fires before this process has looked at what has arrived.
  const timer = setTimeout(() => setImmediate(() => socket.destroy()), shortLimitMs);
  return new Promise<PortState>((resolve) => {
    let state: PortState = 'unreachable';
    socket.on('connect', () => (greets ? (state = 'silent') : resolve('open')));
    socket.on('data', () => resolve('open')).on('close', () => resolve(state));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED') state = 'refused';
    });
  }).finally(() => {
    clearTimeout(timer);
    socket.destroy();
  });
}

/** Most firewalls let this through. False also if this machine has no `ping`. */
export async function answersPing(address: string): Promise<boolean> {
  return (await outputOf('ping', '-c', '1', '-W', '2', address)) !== undefined;
}

/** OpenSSL's error codes for a certificate that no trusted authority has signed. */
const untrustedCodes: readonly unknown[] = [
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'CERT_SIGNATURE_FAILURE',
];

/** The host of a URL, without the brackets of an IPv6 address. */
export const hostOfUrl = (url: string): string => new URL(url).hostname.replace(/^\[|\]$/g, '');

export async function probeGateway(url: string, ca: string | undefined): Promise<GatewayState> {
  const { port, protocol } = new URL(url);
  const address = hostOfUrl(url);
  const ofPort = probePort({ address, port: Number(port || (protocol === 'https:' ? 443 : 80)) });
  const stop = new AbortController();
  // A machine that is off need not be waited for twice.
  void ofPort.then((state) => state === 'open' || stop.abort());
  const signal = AbortSignal.any([stop.signal, AbortSignal.timeout(limitMs())]);
  try {
    const request = { method: 'GET', headers: {}, body: undefined, signal };
    const reply = await sendWithNode(`${url}/readyz`, request, { ca });
    await reply.text();
    return reply.status === 200 ? 'ready' : 'open';
  } catch (thrown) {
    if (untrustedCodes.includes((thrown as NodeJS.ErrnoException).code)) return 'untrusted';
    const state = await ofPort;
    return state === 'open' && signal.aborted ? 'silent' : state;
  }
}
