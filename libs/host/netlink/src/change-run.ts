// One call of `apply`: makes the changes in order, neighbors of the same sort together, and skips those that need one that has failed.

import {
  Failures,
  hostNetns,
  isFirewall,
  isTunnelNetns,
  type Change,
  type PortCheck,
  type KernelFault,
  type Link,
} from '@skein/kernel';
import { PortOfHost, failedPortChecks } from './port-checks';
import type { Request } from './codec';
import type { FastPath } from './fast-path/fast-path';
import type { Firewalls } from './firewalls';
import { changeForwarding } from './forwarding';
import type { Libc } from './libc';
import { loopbackIndex, setLink } from './link-messages';
import { isNamespace, type NamespaceFiles } from './namespace-files';
import type { PrivateKeys } from './netlink-kernel';
import { maxRequestsPerSend } from './netlink-socket';
import type { Open, OpenNamespace } from './open-namespace';
import { pause } from './pause';
import { atPlaceOf, writeSysctl } from './sysctls';
import type { Translations } from './translations';
import type { WireguardDevices } from './wireguard/devices';
import {
  openExisting,
  putInterface,
  putLink,
  putPort,
  removeLinks,
  SandboxNotFound,
  untilRunning,
} from './write-links';
import { rowRequests, staleRowRequests } from './write-rows';
import { keepingConnections } from './zones';

export interface Machine {
  readonly libc: Libc;
  readonly files: NamespaceFiles;
  readonly firewalls: Firewalls;
  readonly translations: Translations;
  readonly fastPath: FastPath;
  readonly open: Open;
  readonly wireguard: (netns: string) => Promise<WireguardDevices>;
}

/** Changes of the same sort are made together, except single ones. */
type Sort =
  | 'firewall'
  | 'link removals'
  | 'rows'
  | 'host routes'
  | 'portCheck'
  | 'translation'
  | 'peer'
  | 'single';

const rowKinds = new Set(['address', 'route', 'rule', 'neighbor', 'fdb', 'flood']);
/** Only links of these types are deleted with their namespace. Others, such as the kernel's fallback tunnels, may refuse. */
const ownTypes = new Set<string | undefined>(['bridge', 'vxlan', 'veth', 'wireguard']);

function sortOf({ action, object }: Change): Sort {
  if (isFirewall(object)) return 'firewall';
  if (object.kind === 'link' && action === 'remove') return 'link removals';
  if (object.kind === 'route' && object.isOfHostEnd) return 'host routes';
  if (object.kind === 'portCheck' || object.kind === 'translation' || object.kind === 'peer')
    return object.kind;
  return rowKinds.has(object.kind) ? 'rows' : 'single';
}

function* groupsOf(changes: readonly Change[]): Generator<[Sort, string, Change[]]> {
  let group: [Sort, string, Change[]] | undefined;
  for (const change of changes) {
    const [sort, netns] = [sortOf(change), change.object.netns];
    const isFull =
      sort === 'single' || (sort === 'rows' && group?.[2].length === maxRequestsPerSend);
    if (group?.[0] === sort && group[1] === netns && !isFull) group[2].push(change);
    else {
      if (group !== undefined) yield group;
      group = [sort, netns, [change]];
    }
  }
  if (group !== undefined) yield group;
}

export class ChangeRun {
  readonly #failures = new Failures();
  readonly #faults = new Map<Change, Omit<KernelFault, 'at'>>();
  /** The namespace of the last change, with the indexes of its links. */
  #current: { netns: string; namespace: OpenNamespace } | undefined;
  readonly #indexes = new Map<string, number | undefined>();

  constructor(
    private readonly machine: Machine,
    private readonly privateKeys: PrivateKeys,
  ) {}

  async apply(changes: readonly Change[]): Promise<KernelFault[]> {
    for (const [sort, netns, group] of groupsOf(changes)) {
      const tried = group.filter((change) => !this.#skips(change));
      try {
        await this.#make(sort, netns, tried);
      } catch (thrown) {
        for (const change of tried) this.#fail(change, thrown);
      }
      this.machine.fastPath.forgetFlows();
      await pause();
    }
    await this.#untilVethsRun(changes);
    this.#leave();
    return changes.flatMap((change, at) => {
      const fault = this.#faults.get(change);
      return fault === undefined ? [] : [{ at, ...fault }];
    });
  }

  /** Comes after all changes, so that the waits for many links overlap. */
  async #untilVethsRun(changes: readonly Change[]): Promise<void> {
    for (const change of changes) {
      const { action, object } = change;
      if (action !== 'put' || (object.kind !== 'port' && object.kind !== 'interface')) continue;
      try {
        const namespace = this.#enter(object.netns);
        if (namespace !== undefined) await untilRunning(namespace, object.device);
      } catch (thrown) {
        this.#fail(change, thrown);
      }
      await pause();
    }
  }

  #skips(change: Change): boolean {
    if (!this.#failures.blocks(change)) return false;
    this.#failures.add(change);
    this.#faults.set(change, { code: 'skipped', message: 'a change that it needs has failed' });
    return true;
  }

  #fail(change: Change | undefined, thrown: unknown): void {
    if (change === undefined || this.#faults.has(change)) return;
    this.#failures.add(change);
    const otherwise = thrown instanceof PortOfHost ? 'port_of_host' : 'program_failed';
    const code = thrown instanceof SandboxNotFound ? 'sandbox_not_found' : otherwise;
    this.#faults.set(change, { code, message: (thrown as Error).message });
  }

  async #make(sort: Sort, netns: string, changes: readonly Change[]): Promise<void> {
    const [first] = changes;
    if (first === undefined) return;
    if (sort !== 'rows') this.#indexes.clear();
    if (first.object.kind === 'namespace') return this.#changeNamespace(first);
    const namespace = this.#enter(netns);
    if (namespace === undefined) {
      const missing = new Error(`The namespace ${netns} does not exist`);
      for (const change of changes) if (change.action === 'put') this.#fail(change, missing);
      return;
    }
    switch (sort) {
      case 'single':
        return this.#put(namespace, first);
      case 'rows':
        return this.#writeRows(namespace, changes, (device) => namespace.indexOf(device));
      case 'host routes':
        return this.#writeHostRoutes(namespace, changes);
      case 'link removals': {
        const names = changes.map(({ object }) => (object as Link).name);
        const isWireguard = ({ object }: Change): boolean => (object as Link).type === 'wireguard';
        if (isTunnelNetns(netns) || changes.some(isWireguard))
          await (await this.machine.wireguard(netns)).stopPrograms(names);
        return removeLinks(namespace, names).forEach((error, at) => this.#fail(changes[at], error));
      }
      case 'portCheck': {
        const puts = changes.filter(({ action }) => action === 'put');
        const refused = await failedPortChecks(
          namespace,
          puts.map(({ object }) => object as PortCheck),
        );
        for (const change of puts) {
          const reason = refused.get(change.object as PortCheck);
          if (reason !== undefined) this.#fail(change, reason);
        }
        return;
      }
      case 'peer': {
        const devices = await this.machine.wireguard(netns);
        return devices.writePeers(namespace, changes, (change, thrown) =>
          this.#fail(change, thrown),
        );
      }
      case 'translation':
        return this.machine.translations.write(netns, changes);
      case 'firewall': {
        const errors = await keepingConnections(namespace, changes, () =>
          this.machine.firewalls.write(netns, namespace, changes),
        );
        return errors.forEach((error, change) => this.#fail(change, error));
      }
    }
  }

  async #put(namespace: OpenNamespace, change: Change): Promise<void> {
    const { action, object, found, replaces } = change;
    if (object.kind === 'forwarding') return changeForwarding(namespace, object, action === 'put');
    if (object.kind === 'fastPath') return this.machine.fastPath.write(namespace, change);
    if (action === 'remove') throw new Error(`A ${object.kind} can't be removed`);
    const { open, wireguard } = this.machine;
    switch (object.kind) {
      case 'sysctl':
        atPlaceOf(object, namespace, () =>
          writeSysctl(object.name, object.value, object.isRequired),
        );
        return this.machine.fastPath.followTracking(object.netns, namespace);
      case 'link':
        if (object.type === 'wireguard' && (replaces || found === undefined)) {
          const privateKey = this.privateKeys.get(object.publicKey);
          return (await wireguard(object.netns)).create(namespace, object, privateKey);
        }
        return putLink(namespace, object, change, open);
      case 'port':
        return putPort(namespace, object);
      case 'interface':
        return putInterface(namespace, object, change, open);
      default:
        throw new Error(`A ${object.kind} is not put alone`);
    }
  }

  #writeHostRoutes(namespace: OpenNamespace, changes: readonly Change[]): void {
    using host = openExisting(this.machine.open, hostNetns);
    this.#writeRows(host, changes, (device) => {
      const veth = namespace.link(device);
      return veth && namespace.peerOf(veth, host)?.index;
    });
    this.#indexes.clear();
  }

  #writeRows(
    namespace: OpenNamespace,
    changes: readonly Change[],
    lookUp: (device: string) => number | undefined,
  ): void {
    const indexOf = (device: string) => this.#indexes.getOrInsertComputed(device, lookUp);
    this.#send(namespace, changes, (change) => rowRequests(change, indexOf));
    const written = changes.filter((change) => !this.#faults.has(change));
    const moved = written.filter((change) => staleRowRequests(change, indexOf).length > 0);
    if (moved.length === 0) return;
    // The cache still sends frames to the former device, which drops them once its row has gone.
    this.machine.fastPath.forgetFlows();
    this.#send(namespace, moved, (change) => staleRowRequests(change, indexOf));
  }

  #send(
    namespace: OpenNamespace,
    changes: readonly Change[],
    requestsOf: (change: Change) => Request[],
  ): void {
    const requests: Request[] = [];
    const owners: Change[] = [];
    for (const change of changes) {
      try {
        for (const request of requestsOf(change)) {
          requests.push(request);
          owners.push(change);
        }
      } catch (thrown) {
        this.#fail(change, thrown);
      }
    }
    namespace.socket.tryAll(requests).forEach((error, at) => this.#fail(owners[at], error));
  }

  async #changeNamespace({ action, object: { netns }, replaces }: Change): Promise<void> {
    const { libc, files, firewalls, translations, fastPath, wireguard } = this.machine;
    // Throws for the host's namespace and for sandboxes, before anything in them is deleted.
    const path = files.pathOf(netns);
    this.#leave();
    // Also if only the file was deleted: a program inside keeps the namespace alive, and with it the ports of all its devices.
    if (isTunnelNetns(netns) && (action === 'remove' || replaces || !isNamespace(path))) {
      await (await wireguard(netns)).stopPrograms();
    }
    if (action === 'remove' || replaces) {
      await this.#removeAllLinks(netns);
      this.#leave();
      firewalls.forget(netns);
      translations.forget(netns);
      fastPath.forget(netns);
      files.remove(libc, netns);
    }
    if (action === 'remove') return;
    files.create(libc, netns);
    this.#enter(netns)?.socket.run(setLink(loopbackIndex, { isUp: true }));
  }

  /** The kernel would delete them only some time after their namespace, and their VNI is in use until then. */
  async #removeAllLinks(netns: string): Promise<void> {
    const namespace = this.#enter(netns);
    if (namespace === undefined) return;
    const all = await namespace.links();
    if (all.some(({ type }) => type === 'tun'))
      await (await this.machine.wireguard(netns)).stopPrograms();
    const links = all.filter(({ type }) => ownTypes.has(type));
    const names = links.map(({ name }) => name);
    for (const error of removeLinks(namespace, names).values()) throw error;
  }

  #enter(netns: string): OpenNamespace | undefined {
    if (this.#current?.netns === netns) return this.#current.namespace;
    this.#leave();
    const namespace = this.machine.open(netns);
    this.#current = namespace && { netns, namespace };
    return namespace;
  }

  #leave(): void {
    this.#current?.namespace.close();
    this.#current = undefined;
    this.#indexes.clear();
  }
}
