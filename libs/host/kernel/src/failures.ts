// Decides what follows from changes that have failed: which later ones must be skipped, and which ports have lost a filter.
// Invariant: no device carries frames without all its filters, whatever the kernel refuses.

import type { Change } from './kernel';
import { keyOf, needsOf } from './keys';
import { hostNetns, isFirewall, type KernelObject } from './objects';

/** In place of a device: all ports of the namespace. */
const allPorts = '*';

export class Failures {
  readonly #keys = new Set<string>();
  /** Ports whose firewall is incomplete, and the tables that are. */
  readonly #unfiltered = new Set<string>();

  /** Call for each change that has failed or was skipped. */
  add({ action, object }: Change): void {
    if (action === 'remove') return;
    this.#keys.add(`${object.netns} ${keyOf(object)}`);
    // A port that has failed its check leaves no gap in the firewall.
    if (!isFirewall(object) || (object.kind === 'element' && object.portCheck !== undefined))
      return;
    const device = object.kind === 'chain' ? object.hook?.device : undefined;
    this.#unfiltered.add(`${object.netns} ${device ?? allPorts}`);
    // Without an element, the tables that other namespaces rely on only let less pass.
    if (object.kind !== 'element') this.#unfiltered.add(`${object.netns} ${object.table}`);
  }

  blocks({ action, object }: Change): boolean {
    if (this.#keys.size === 0 || action === 'remove') return false;
    const { netns } = object;
    if (needsOf(object).some((key) => this.#keys.has(`${netns} ${key}`))) return true;
    return this.lacksFilter(object);
  }

  lacksFilter(object: KernelObject): boolean {
    const { netns, filteredBy } = object;
    if (filteredBy && this.#unfiltered.has(`${filteredBy.netns} ${filteredBy.table}`)) return true;
    // Besides ports, these pass packets on: the host, a namespace that routes, a peer of the tunnel, and a link to the host.
    const needsAll =
      object.kind === 'forwarding' ||
      (object.kind === 'sysctl' && /forward(ing)?$/.test(object.name) && object.value === '1') ||
      object.kind === 'peer' ||
      (object.kind === 'interface' && object.sandbox === hostNetns);
    const devices = object.kind === 'port' ? [object.device, allPorts] : needsAll ? [allPorts] : [];
    return devices.some((device) => this.#unfiltered.has(`${netns} ${device}`));
  }
}

/** Whether a filter is absent because this change has failed. If a filter only could not be changed, the former one still holds. */
export function leavesGap({ action, object, found }: Change): boolean {
  if (action === 'remove') return false;
  if (found?.kind === 'table') return found.isDormant === true;
  if (object.kind !== 'chain') return false;
  if (found?.kind !== 'chain') return object.hook?.type === 'filter';
  const isEmptied = found.rules.length === 0 && object.rules.length > 0;
  return isEmptied || found.hook?.name !== object.hook?.name;
}
