// The gateway's client for commands. If a token is missing, its error mentions the source of the address.

import { SkeinError } from '@skein/errors';
import { GatewayClient } from '@skein/gateway-client';
import type { GatewayAddress } from './address';
import { sendToReady } from './ready-gateway';
import { sendWithNode } from './send-http';

export class Api extends GatewayClient {
  readonly address: GatewayAddress;

  /** `attempts` is how many times a repeatable request is sent. `name` begins the ids of its requests. `limitMs` shortens the wait for each answer. */
  constructor(address: GatewayAddress, attempts?: number, name = 'cli', limitMs?: () => number) {
    const send = sendToReady(address.urls ?? [address.url], (url, request) =>
      sendWithNode(url, request, address),
    );
    super({
      url: address.url,
      token: address.token,
      name,
      attempts,
      send: (url, request) => {
        if (limitMs === undefined) return send(url, request);
        return send(url, { ...request, signal: AbortSignal.timeout(limitMs()) });
      },
    });
    this.address = address;
  }

  protected override explained(refusal: SkeinError): SkeinError {
    const { url, tokenElsewhere } = this.address;
    if (refusal.code !== 'unauthenticated' || tokenElsewhere === undefined) return refusal;
    const hint = `Set SKEIN_TOKEN to a token for ${url}; the token in ${tokenElsewhere} is for another gateway.`;
    return new SkeinError(refusal.code, refusal.message, { facts: { ...refusal.facts, hint } });
  }
}
