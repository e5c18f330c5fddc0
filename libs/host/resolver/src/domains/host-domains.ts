// The lookups and learned addresses of this host's networks, with their files and sockets. A
// network counts from its first policy on, also while it is back at `allow`.

import { close, existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { policyTable } from '@skein/dataplane';
import { address, cidr, contains } from '@skein/ip';
import { systemTime } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import type { Zone } from '@skein/names';
import {
  connectedAmong,
  inNamespace,
  LearnedMaps,
  NETLINK,
  NetlinkSocket,
  type Libc,
} from '@skein/netlink';
import { hasPolicy, type LookupRule } from '@skein/share';
import { LookupFiles } from './lookup-files';
import { NetworkDomains } from './network-domains';

export interface KnownNetwork {
  /** The path of its namespace. */
  readonly path: string;
  network: ShareNetwork;
  zone: Zone<ShareEndpoint>;
  /** By id. */
  readonly endpoints: Map<string, ShareEndpoint>;
  /** The agent has sent all its endpoints. */
  isWhole?: true;
  /** The patterns of its domain rules. */
  patterns?: readonly string[];
  /** Set under `deny`. */
  lookupRules?: readonly LookupRule[] | undefined;
}

export interface HostDomainsOptions {
  readonly libc: Libc;
  /** It has a folder for each network, with the name of its namespace. */
  readonly folder: string;
  readonly networks: () => Iterable<KnownNetwork>;
  readonly failed: Logger['failed'];
}

/** `/run/skein-resolver.lookups` by default. */
export function lookupsFolderOf({ socket }: { readonly socket: string }): string {
  return `${socket.replace(/\.sock$/, '')}.lookups`;
}

export function isBehindRoute({ routes = [] }: ShareNetwork, text: string): boolean {
  return routes.some(({ prefix }) => contains(cidr(prefix), address(text)));
}

export class HostDomains {
  readonly #domains = new Map<KnownNetwork, NetworkDomains>();
  readonly #files = new Map<KnownNetwork, LookupFiles>();
  /** Closing a socket after a write takes 10 ms, so each stays open until the next check. */
  readonly #sockets = new Map<number, NetlinkSocket>();

  constructor(private readonly options: HostDomainsOptions) {}

  get limited(): string[] {
    return [...this.#domains.values()].flatMap(({ limited }) => limited);
  }

  /** Undefined if the network has had no policy. */
  of(known: KnownNetwork | undefined): NetworkDomains | undefined {
    return known && this.#domains.get(known);
  }

  /** Call it when a network, its patterns or its endpoints have changed. */
  follow(known: KnownNetwork, changed: readonly ShareEndpoint[]): void {
    const before = this.#domains.get(known);
    const domains = before ?? this.#begin(known);
    if (domains === undefined) return;
    domains.forgetLeft();
    for (const endpoint of before ? changed : known.endpoints.values())
      this.#inherit(domains, endpoint);
    if (known.patterns !== undefined) domains.usePatterns(known.patterns);
  }

  forget(known: KnownNetwork): void {
    this.#files.get(known)?.removeAll();
    this.#files.delete(known);
    this.#domains.delete(known);
  }

  /** Deletes the lookups of all other namespaces, also those that an earlier process has left. */
  keepFolders(kept: readonly string[]): void {
    const { folder } = this.options;
    if (!existsSync(folder)) return;
    const names = readdirSync(folder);
    const gone = names.filter((name) => !kept.includes(name));
    const paths = gone.length === names.length ? [folder] : gone.map((name) => join(folder, name));
    for (const path of paths) rmSync(path, { recursive: true, force: true });
  }

  check(): void {
    for (const domains of this.#domains.values()) void domains.check();
    for (const { descriptor } of this.#sockets.values()) close(descriptor, () => undefined);
    this.#sockets.clear();
  }

  #begin(known: KnownNetwork): NetworkDomains | undefined {
    const { networks, failed } = this.options;
    const folder = join(this.options.folder, basename(known.path));
    if (!known.isWhole || !(hasPolicy(known.network) || existsSync(folder))) return undefined;
    const files = new LookupFiles(folder);
    const domains = new NetworkDomains({
      files,
      maps: () => new LearnedMaps(this.#socketIn(known.path), policyTable),
      connectedAmong: (pairs) => connectedAmong(known.path, pairs),
      endpointOf: (id) => known.endpoints.get(id),
      holderOf: (text) => known.zone.holderOf(text),
      isInside: (text) =>
        isBehindRoute(known.network, text) ||
        [...networks()].some(({ zone }) => zone.contains(address(text))),
      time: systemTime,
      warn: (fault) =>
        failed('open or save learned addresses', { network: known.network.name, fault }),
    });
    this.#files.set(known, files);
    this.#domains.set(known, domains);
    return domains;
  }

  /** A container keeps its lookups when it joins another network. */
  #inherit(domains: NetworkDomains, endpoint: ShareEndpoint): void {
    if (endpoint.sandbox === undefined || domains.factsOf(endpoint.id).length > 0) return;
    for (const [{ zone }, other] of this.#domains) {
      for (const { id } of zone.endpointsIn(endpoint.sandbox.netns))
        domains.inherit(endpoint, other.factsOf(id));
    }
  }

  #socketIn(path: string): NetlinkSocket {
    const { libc } = this.options;
    return this.#sockets.getOrInsertComputed(statSync(path).ino, () =>
      inNamespace(libc, path, () => new NetlinkSocket(libc, NETLINK.NETFILTER)),
    );
  }
}
