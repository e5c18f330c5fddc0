// What all namespaces of a host should have, and which of them need changes.

import type { ObjectsByKey } from './diff';
import { Failures, leavesGap } from './failures';
import type { Change, ReadRequest } from './kernel';
import { NamespaceState, type Ownership } from './namespace-state';
import {
  hostNetns,
  isFirewall,
  isTunnelNetns,
  type PortCheck,
  type KernelObject,
  type Sysctl,
} from './objects';

export class KernelState {
  readonly #namespaces = new Map<string, NamespaceState>();
  /** Namespaces whose wanted or found objects have changed since their changes were last taken. */
  readonly #touched = new Set<string>();
  /** By namespace: the failed changes that leave a filter absent. */
  readonly #gaps = new Map<string, Change[]>();

  /** Including namespaces that are being removed. */
  get namespaces(): Iterable<string> {
    return this.#namespaces.keys();
  }

  wantedIn(netns: string): ObjectsByKey {
    return this.#namespaces.get(netns)?.wanted ?? new Map();
  }

  want(object: KernelObject): void {
    this.#touch(object.netns).want(object);
  }

  /** Undoes one `want` of an equal object. */
  drop(object: KernelObject): void {
    this.#touch(object.netns).drop(object);
  }

  /** What must be read in addition to links, addresses, routes and rows. */
  readRequest(netns: string, tablePrefix: string): ReadRequest {
    const sysctls: Sysctl[] = [];
    const portChecks: PortCheck[] = [];
    const sandboxes = new Map<string, string>();
    const underlays = new Map<string, string>();
    for (const object of this.wantedIn(netns).values()) {
      if (object.kind === 'link' && object.type === 'vxlan' && object.underlay !== undefined) {
        underlays.set(object.name, object.underlay);
      }
      if (object.kind === 'sysctl') sysctls.push(object);
      if (object.kind === 'portCheck') portChecks.push(object);
      if (object.kind === 'interface' && object.sandbox !== null) {
        sandboxes.set(object.device, object.sandbox);
      }
    }
    return { netns, tablePrefix, sysctls, portChecks, sandboxes, underlays };
  }

  observe(netns: string, objects: readonly KernelObject[], ownership: Ownership): void {
    this.#touch(netns).observe(objects, ownership);
  }

  /** The keys under which these objects are not what is wanted. Changes nothing. */
  differingKeys(netns: string, objects: readonly KernelObject[], ownership: Ownership): string[] {
    const state = this.#namespaces.get(netns) ?? new NamespaceState();
    return [...state.differences(objects, ownership).keys()];
  }

  /**
   * The changes of each touched namespace. Removed namespaces come first, since they free their VNI. Then comes the host's, so that frames
   * of a new member are accepted before it gets any, and then the tunnel's, which is the underlay of networks.
   */
  takeChanges(): Map<string, Change[]> {
    const rank = (netns: string): number =>
      netns === hostNetns ? 1 : this.wantedIn(netns).size === 0 ? 0 : isTunnelNetns(netns) ? 2 : 3;
    const touched = [...this.#touched].sort((one, other) => rank(one) - rank(other));
    this.#touched.clear();
    return new Map(touched.map((netns) => [netns, this.#namespaces.get(netns)?.changes() ?? []]));
  }

  /** Call when the changes of a namespace were applied. Those that failed are taken again with its next ones. */
  settle(netns: string, failed: readonly Change[]): void {
    const state = this.#namespaces.get(netns);
    state?.settle(failed);
    if (state?.isSettled === true && state.wanted.size === 0) this.#namespaces.delete(netns);
    const gaps = failed.filter(leavesGap);
    if (gaps.length > 0) this.#gaps.set(netns, gaps);
    else this.#gaps.delete(netns);
    // Ports of other namespaces rely on these firewalls, and are held back only by a failure in the same list of changes.
    const isUnderlay = netns === hostNetns || isTunnelNetns(netns);
    const isIncomplete = ({ object }: Change) => isFirewall(object) && object.kind !== 'element';
    if (isUnderlay && failed.some(isIncomplete)) this.#touched.add(netns);
  }

  /** The changes that set ports down because a filter of theirs is absent. Call `note` for each that was made. */
  closings(): Change[] {
    if (this.#gaps.size === 0) return [];
    const failures = new Failures();
    for (const gap of [...this.#gaps.values()].flat()) {
      if (this.#exposesPorts(gap.object)) failures.add(gap);
    }
    return [...this.#namespaces.values()]
      .flatMap((state) => state.upPorts())
      .filter((port) => failures.lacksFilter(port))
      .map((found) => ({
        action: 'put',
        object: { ...found, isUp: false },
        found,
        reason: 'its filter is absent',
      }));
  }

  /** The changes that remove the elements of these checks. Call `noteRemoved` for each one made. */
  withdrawals(portChecks: readonly string[]): Change[] {
    const present =
      portChecks.length === 0 ? [] : (this.#namespaces.get(hostNetns)?.present() ?? []);
    return present
      .filter((object) => object.kind === 'element' && portChecks.includes(object.portCheck ?? ''))
      .map((object) => ({ action: 'remove', object, reason: 'a program has its port' }));
  }

  noteRemoved(object: KernelObject): void {
    this.#touch(object.netns).noteRemoved(object);
  }

  /** The kernel now has this object. It is compared with the wanted one for the next changes. */
  note(found: KernelObject): void {
    this.#touch(found.netns).note(found);
  }

  /** Invariant (P4): containers stay connected if the kernel refuses a feature that is added to their network. */
  #exposesPorts(filter: KernelObject): boolean {
    const protects = isFirewall(filter) ? filter.protects : undefined;
    if (protects === 'uplink') return this.#namespaces.get(filter.netns)?.isUplinkUp() === true;
    return protects !== 'nothing';
  }

  #touch(netns: string): NamespaceState {
    this.#touched.add(netns);
    return this.#namespaces.getOrInsertComputed(netns, () => new NamespaceState());
  }
}
