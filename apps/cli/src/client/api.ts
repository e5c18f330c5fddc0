// The gateway's client for commands. If a token is missing, its error mentions the source of the address.

import { SkeinError } from '@skein/errors';
import { GatewayClient } from '@skein/gateway-client';
import { managerGateway, type GatewayAddress } from './address';
import { sendToReady } from './ready-gateway';
import { sendWithNode } from './send-http';

export class Api extends GatewayClient {
  readonly address: GatewayAddress;
  readonly #answered: { url?: string };

  /** `attempts` is how many times a repeatable request is sent. `name` begins the ids of its requests. `limitMs` shortens the wait for each answer. */
  constructor(address: GatewayAddress, attempts?: number, name = 'cli', limitMs?: () => number) {
    const urls = address.urls ?? [address.url];
    const answered: { url?: string } = {};
    const send = sendToReady(urls, async (url, request) => {
      const reply = await sendWithNode(url, request, address);
      // All gateways are asked whether they are ready, and then only one gets the requests.
      if (!url.endsWith('/readyz')) answered.url = urls.find((own) => url.startsWith(`${own}/`));
      return reply;
    });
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
    this.#answered = answered;
  }

  /** The gateway that has answered last. Before any answer, the first one of the address. */
  get answeringUrl(): string {
    return this.#answered.url ?? this.address.url;
  }

  protected override explained(refusal: SkeinError): SkeinError {
    const { url, source, tokenElsewhere } = this.address;
    if (source === 'default' && refusal.message.includes('needs TLS')) {
      const hint = 'Set SKEIN_URL to its address with https://, and SKEIN_TOKEN to a token.';
      return new SkeinError(refusal.code, `The gateway needs TLS at ${url}`, { hint });
    }
    if (refusal.code !== 'unauthenticated' || tokenElsewhere === undefined) return refusal;
    const hint = `Set SKEIN_TOKEN to a token for ${url}; the token in ${tokenElsewhere} is for another gateway.`;
    return new SkeinError(refusal.code, refusal.message, { facts: { ...refusal.facts, hint } });
  }
}

/** Returns a client for the gateway of this manager, with the token and certificate it has now. */
export const managerApi = (attempts?: number): Api => new Api(managerGateway(), attempts);
