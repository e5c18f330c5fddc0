// The join token that `skein init` prints.

import type { GatewayClient } from '@skein/gateway-client';
import type { GatewayAddress } from '../client/address';
import { Api } from '../client/api';

/** These limits are enough for the first day of a cluster. */
const firstToken = { uses: 100, ttlMs: 86_400_000 };
/** Begins the id of the request that creates such a token, which the token's record keeps. */
const clientName = 'init';

export const firstTokenClient = (address: GatewayAddress): Api =>
  new Api(address, undefined, clientName);

/** Revokes the tokens of earlier runs, so that a script which repeats `init` leaves only one. `api` must come from `firstTokenClient`. */
export async function replaceFirstToken(api: Pick<GatewayClient, 'list' | 'post' | 'delete'>) {
  for (const { id, state, created } of await api.list('/v1/join-tokens', 'tokens')) {
    if (state === 'usable' && created.request.startsWith(`${clientName}-`))
      await api.delete('/v1/join-tokens/{token}', { token: id });
  }
  return api.post('/v1/join-tokens', firstToken);
}
