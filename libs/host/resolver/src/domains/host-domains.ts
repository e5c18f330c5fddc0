// The learned addresses of each network with a policy on this host, and their sockets.

import { close, statSync } from 'node:fs';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { policyTable } from '@skein/dataplane';
import { address, cidr, contains } from '@skein/ip';
import { systemTime } from '@skein/machine';
import type { Zone } from '@skein/names';
import { inNamespace, LearnedMaps, NETLINK, NetlinkSocket, type Libc } from '@skein/netlink';
import { hasPolicy } from '@skein/share';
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
}

export interface HostDomainsOptions {
  readonly libc: Libc;
  readonly networks: () => Iterable<KnownNetwork>;
  readonly warn: (facts: object, message: string) => void;
}

export function isBehindRoute({ routes = [] }: ShareNetwork, text: string): boolean {
  return routes.some(({ prefix }) => contains(cidr(prefix), address(text)));
}

export class HostDomains {
  readonly #domains = new Map<KnownNetwork, NetworkDomains>();
  /** Closing a socket after a write takes 10 ms, so each stays open until the next check. */
  readonly #sockets = new Map<number, NetlinkSocket>();

  constructor(private readonly options: HostDomainsOptions) {}

  get limited(): string[] {
    return [...this.#domains.values()].flatMap(({ limited }) => limited);
  }

  /** Undefined if the network has no policy. */
  of(known: KnownNetwork | undefined): NetworkDomains | undefined {
    return known && this.#domains.get(known);
  }

  /** Call it when a network, its endpoints or its patterns have changed. */
  follow(known: KnownNetwork | undefined): void {
    if (known === undefined) return;
    if (!hasPolicy(known.network) || !known.isWhole) return this.forget(known);
    const domains = this.#domains.get(known) ?? this.#begin(known);
    this.#domains.set(known, domains);
    domains.keepEndpoints(known.endpoints);
    domains.usePatterns(known.patterns ?? []);
  }

  forget(known: KnownNetwork): void {
    this.#domains.delete(known);
  }

  check(): void {
    for (const domains of this.#domains.values()) domains.check();
    for (const { descriptor } of this.#sockets.values()) close(descriptor, () => undefined);
    this.#sockets.clear();
  }

  #begin(known: KnownNetwork): NetworkDomains {
    const { networks, warn } = this.options;
    return new NetworkDomains({
      maps: () => new LearnedMaps(this.#socketIn(known.path), policyTable),
      holderOf: (text) => known.zone.holderOf(text),
      isInside: (text) =>
        isBehindRoute(known.network, text) ||
        [...networks()].some(({ zone }) => zone.contains(address(text))),
      time: systemTime,
      warn: (fault) =>
        warn({ network: known.network.name, fault }, 'failed to open the addresses of a name'),
    });
  }

  #socketIn(path: string): NetlinkSocket {
    const { libc } = this.options;
    const inode = statSync(path).ino;
    const socket =
      this.#sockets.get(inode) ??
      inNamespace(libc, path, () => new NetlinkSocket(libc, NETLINK.NETFILTER));
    this.#sockets.set(inode, socket);
    return socket;
  }
}
