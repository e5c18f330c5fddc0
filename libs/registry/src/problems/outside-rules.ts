// Tells which clients from outside the rules of a network allow at a container's port.

import { prefixesOf, RuleIndex, type SharedPort } from '@skein/share';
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

  allowEverybody(endpoint: EndpointEntry, target: Target): boolean {
    return this.#allow(everybody, endpoint, target);
  }

  allowSomebody(endpoint: EndpointEntry, target: Target): boolean {
    return this.#allow([...everybody, ...this.#prefixes], endpoint, target);
  }

  /** Returns the words of the rule that would allow everybody. */
  remedyValues({ service, name, shared }: EndpointEntry, { protocol, targetPort }: Target) {
    return {
      name: service ?? `name=${shared?.name ?? name}`,
      port: protocol === 'tcp' ? targetPort : `${targetPort}/${protocol}`,
    };
  }

  #allow(prefixes: readonly string[], endpoint: EndpointEntry, target: Target): boolean {
    const to = this.#index.peerOf(endpoint);
    const { protocol, targetPort: port } = target;
    return prefixes.some((outside) =>
      this.#index.allowing({ from: { outside }, to, protocol, port }),
    );
  }
}
