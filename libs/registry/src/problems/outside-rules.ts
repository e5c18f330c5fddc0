// Tells which clients from outside the rules of a network allow at a container's port.

import { formatPort, prefixesOf, RuleIndex, type Peer, type SharedPort } from '@skein/share';
import type { EndpointEntry, EntryState, NetworkEntry } from '../state/entries';

type Target = Pick<SharedPort, 'protocol' | 'targetPort'>;

const everybody = prefixesOf({ outside: 'any' });

export class OutsideRules {
  readonly #index: RuleIndex;
  /** The clients that any rule names. */
  readonly #prefixes: readonly string[];

  constructor(state: EntryState, { id }: NetworkEntry) {
    const rules = state.policyOf(id)?.rules ?? [];
    this.#index = new RuleIndex(rules);
    this.#prefixes = rules.flatMap(({ from }) => ('outside' in from ? prefixesOf(from) : []));
  }

  /** A port of `-p` is often meant only for the programs of its host. */
  allowMapped(endpoint: EndpointEntry, target: Target): boolean {
    return this.allowSomebody(endpoint, target) || this.#allow([{ host: true }], endpoint, target);
  }

  allowSomebody(endpoint: EndpointEntry, target: Target): boolean {
    const clients = [...everybody, ...this.#prefixes].map((outside) => ({ outside }));
    return this.#allow(clients, endpoint, target);
  }

  /** Returns the values of the problem: the port, and the words of the rule that would open it. */
  problemValues({ service, name, shared }: EndpointEntry, port: SharedPort, from: string) {
    const { protocol, targetPort } = port;
    return {
      name: service ?? `name=${shared?.name ?? name}`,
      port: protocol === 'tcp' ? targetPort : `${targetPort}/${protocol}`,
      from,
      published: formatPort(port),
    };
  }

  #allow(clients: readonly Peer[], endpoint: EndpointEntry, target: Target): boolean {
    const to = this.#index.peerOf(endpoint);
    const { protocol, targetPort: port } = target;
    return clients.some((from) => this.#index.allowing({ from, to, protocol, port }));
  }
}
