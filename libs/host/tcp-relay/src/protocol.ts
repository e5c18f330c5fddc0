// What a host and a manager's gateway say over a WebSocket, before it carries a target's bytes:
//
//   gateway: {"challenge": "…", "seenAddress": "…"}
//   host:    the proof, made of the challenge and a gossip key
//   gateway: "admitted", once it has reached the target
//
// All that follows is encrypted from end to end, by TLS or by WireGuard. So a proxy may end the
// outer TLS, and learns nothing but the sizes.

import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import * as z from 'zod';

export const relayPath = '/skein-relay/';
export const httpsPort = 443;

/** The number after `tunnel-` is the slot of the manager's key. */
export const targets = ['gateway', 'nats', 'tunnel-0', 'tunnel-1'] as const;
export type Target = (typeof targets)[number];

export const isRelayRequest = ({ url = '' }: { readonly url?: string | undefined }): boolean =>
  url.startsWith(relayPath);

/** What a host needs besides the addresses of a manager. */
export interface RelayAccess {
  readonly gatewayPort: number;
  /**
   * The first of the cluster. A machine that has yet to join has none, and reaches only the
   * gateway.
   */
  readonly gossipKey?: string | undefined;
  /** The URL of an HTTP proxy, which is tried last. */
  readonly proxy?: string | undefined;
}

export const greetingSchema = z.object({ challenge: z.string(), seenAddress: z.string() });
export const admitted = 'admitted';

export const proofOf = (gossipKey: string, challenge: string): Buffer =>
  createHmac('sha256', gossipKey).update(`skein relay ${challenge}`).digest();

/** Twice the most that one read of a socket returns, and more than the largest datagram. */
export const maxMessageBytes = 128 * 1_024;
/** What is carried is encrypted, and so cannot be compressed. */
export const socketOptions = { maxPayload: maxMessageBytes, perMessageDeflate: false } as const;

/** Returns the next message of a stream that nothing else reads yet. */
export async function nextMessage(stream: Duplex, signal: AbortSignal): Promise<Buffer> {
  for (;;) {
    const message = stream.read() as Buffer | string | null;
    if (message !== null) return Buffer.from(message);
    if (stream.readableEnded || stream.destroyed) throw new Error('the connection was closed');
    const ended = new AbortController();
    const options = { signal: AbortSignal.any([signal, ended.signal]) };
    const events = ['readable', 'end', 'close'].map((name) => once(stream, name, options));
    await Promise.race(events).finally(() => ended.abort());
  }
}

/** Passes the bytes of each to the other, no faster than that takes them, until one ends. */
export function joinStreams(one: Duplex, other: Duplex): void {
  const pass = (from: Duplex, to: Duplex): void => {
    from.on('error', () => to.destroy());
    from.on('close', () => to.end(() => to.destroy()));
    from.pipe(to);
  };
  pass(one, other);
  pass(other, one);
}
