// The networks of a token that does not have the whole cluster, for one request.

import { getNetworkContract, SkeinError, type NetworkView } from '@skein/contracts';
import type { Caller } from './tokens';

type AskNetwork = (
  contract: typeof getNetworkContract,
  request: { network: string },
) => Promise<NetworkView>;

export class NetworkScope {
  /** Undefined for a token that has the whole cluster. */
  static of({ caller, ask }: { caller: Caller; ask: AskNetwork }): NetworkScope | undefined {
    const { networks, ports = [] } = caller;
    return networks && new NetworkScope(networks, ports, ask);
  }

  private constructor(
    readonly names: readonly string[],
    readonly ports: readonly number[],
    private readonly ask: AskNetwork,
  ) {}

  /** Returns those that exist now. */
  async networks(): Promise<NetworkView[]> {
    const asked = this.names.map((network) =>
      this.ask(getNetworkContract, { network }).catch((thrown: unknown) => {
        if (SkeinError.from(thrown).code !== 'network_not_found') throw thrown;
        return undefined;
      }),
    );
    const found = (await Promise.all(asked)).filter((network) => network !== undefined);
    // A name of the token may be the id of another network.
    return found.filter(({ name }) => this.names.includes(name));
  }

  /** Returns its id. Another project's network gets the same error as one that does not exist. */
  async demandOwn(reference: string): Promise<string> {
    const wanted = reference.toLowerCase();
    const own = (await this.networks()).find(({ id, name }) => wanted === id || wanted === name);
    if (own !== undefined) return own.id;
    const hint = `This token has only these networks: ${this.names.join(', ')}`;
    throw new SkeinError('network_not_found', 'Network not found', { field: 'network', hint });
  }
}

export function notForNetworks(what: string): SkeinError {
  return new SkeinError('forbidden', `Permission denied: a token for some networks cannot ${what}`);
}
