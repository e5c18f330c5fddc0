// The actions that the plugin core returns for a call: reply, or first do something at the registry. `DockerPlugin` executes them and
// passes the outcome to the core.

import type { Declaration } from '../../containers/networks/declarations';
import type { Refusal } from '../../containers/networks/refusal';

/** An endpoint to attach. */
export interface AttachOrder {
  readonly id: string;
  readonly network: string;
  readonly mac?: string;
  /** The name of the container, which Docker tells from release 29 on. */
  readonly name?: string;
  /** Requested addresses, without prefix length. By default, the registry chooses one of each family. */
  readonly addresses?: readonly string[];
  /** Ranges from which the registry chooses addresses, at most one for each family. */
  readonly ranges?: readonly string[];
  /** How the call is answered when the endpoint is attached. */
  readonly then:
    | { readonly reply: 'address'; readonly poolId: string }
    | { readonly reply: 'endpoint'; readonly engineId: string; readonly hasMac: boolean };
  /** The endpoint that this one replaces. It is detached first. */
  readonly instead?: string;
  /** An earlier run of the agent has begun this attach. */
  readonly isRepeated?: true;
}

export type Action =
  | { readonly kind: 'reply'; readonly body: object }
  | Refusal
  | { readonly kind: 'attach'; readonly order: AttachOrder }
  | {
      readonly kind: 'detach';
      readonly id: string;
      readonly network: string;
      readonly body: object;
    }
  /** Create the network, then pass the call to the core again. */
  | { readonly kind: 'declare'; readonly network: Declaration }
  /** A container starts on a placeholder: declare its network, then pass the call to the core again. */
  | { readonly kind: 'declareFor'; readonly placeholder: string }
  /** A container asks for an address of a late-bound object: bind that to its network, then pass the call to the core again. */
  | { readonly kind: 'bindPool'; readonly poolId: string }
  /** The network may be new: fetch the list of networks, then pass the call to the core again. */
  | { readonly kind: 'ask' }
  /** The host's kernel may not have the interface yet: wait for it, then pass the call to the core again. */
  | { readonly kind: 'plug'; readonly id: string }
  /** An earlier call attaches the endpoint, or has just done so: wait for that, then pass the call to the core again. */
  | { readonly kind: 'wait'; readonly id: string };

export interface Attached {
  readonly addresses: readonly string[];
  readonly mac: string;
}

export function reply(body: object = {}): Action {
  return { kind: 'reply', body };
}
