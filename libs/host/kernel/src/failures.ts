// Decides which changes of a list must be skipped because earlier ones have failed.

import type { Change } from './kernel';
import { keyOf, needsOf } from './keys';
import { hostNetns, isFirewall } from './objects';

/** In place of a device: all ports of the namespace. */
const allPorts = '*';

export class Failures {
  readonly #keys = new Set<string>();
  /** Ports whose firewall is incomplete. */
  readonly #unfiltered = new Set<string>();

  /** Call for each change that has failed or was skipped. */
  add({ action, object }: Change): void {
    if (action === 'remove') return;
    this.#keys.add(`${object.netns} ${keyOf(object)}`);
    // A port that could not be claimed leaves no gap in the firewall.
    if (!isFirewall(object) || (object.kind === 'element' && object.claim !== undefined)) return;
    const device = object.kind === 'chain' ? object.hook?.device : undefined;
    this.#unfiltered.add(`${object.netns} ${device ?? allPorts}`);
  }

  blocks({ action, object }: Change): boolean {
    if (this.#keys.size === 0 || action === 'remove') return false;
    const { netns } = object;
    if (needsOf(object).some((key) => this.#keys.has(`${netns} ${key}`))) return true;
    // Invariant: no port forwards frames without its filter, or without the guard of its network.
    // Neither does a link to the host, nor the host itself, nor a peer of the tunnel.
    const needsAll =
      object.kind === 'forwarding' ||
      object.kind === 'peer' ||
      (object.kind === 'interface' && object.sandbox === hostNetns);
    const devices = object.kind === 'port' ? [object.device, allPorts] : needsAll ? [allPorts] : [];
    return devices.some((device) => this.#unfiltered.has(`${netns} ${device}`));
  }
}
