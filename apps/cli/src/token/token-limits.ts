// The options that limit a token to some networks.

import type { Output } from '@skein/cli-output';
import type { Api } from '../client/api';
import { warn } from '../output/texts';

export interface LimitOptions {
  readonly network?: readonly string[] | undefined;
  readonly port?: readonly string[] | undefined;
}

const wordsOf = (given: readonly string[] | undefined): string[] | undefined =>
  given?.flatMap((text) => text.match(/[^\s,]+/g) ?? text);

/** Returns the fields of the request. A network that exists may be given in any spelling, or by its id. */
export async function limitsOf(api: Api, out: Output, { network, port }: LimitOptions) {
  const names = wordsOf(network)?.map(async (given) => {
    const found = await api
      .get('/v1/networks/{network}', { network: given })
      .catch(() => undefined);
    if (found === undefined)
      warn(out, `The token can do nothing until a network is called ${given}`);
    return found?.name ?? given;
  });
  return { networks: names && (await Promise.all(names)), ports: wordsOf(port)?.map(Number) };
}
