// The namespace of a container that Docker may connect to its own bridge, for the ports of `-p`.
// It stays open, and the kernel announces its changes. Skein sets Docker's interface down, and
// gives the container its own default route. The interface keeps its addresses, which Docker needs.

import { address as addressOf, cidrAround, contains, withoutPrefix } from '@skein/ip';
import type { MappedAddress } from '@skein/kernel';
import { getAddresses, parseAddress, split, type FoundAddress } from './address-messages';
import {
  families,
  gatewaysIn,
  isDefaultRoute,
  leadsTo,
  noteOf,
  routeRequests,
  type NextHop,
} from './bridged-routes';
import { ChangeSocket } from './change-socket';
import { familyOf, type Request } from './codec';
import { ownNamespace, type Libc } from './libc';
import { setLink, type FoundLink } from './link-messages';
import type { NetlinkSocket } from './netlink-socket';
import { OpenNamespace } from './open-namespace';
import { getRoutes, parseRouteOfAnyTable, RTM, type FoundRoute } from './route-messages';
import { deleteNeighbor } from './row-messages';
import { linksOfSandbox } from './sandbox-links';
import { writeSysctl } from './sysctls';

/** An address of the container in one of Skein's networks that leads outside. */
export interface Exit {
  readonly networkId: string;
  readonly address: string;
  readonly gateway: string;
}

/** An address of the container on Docker's bridge, with the host's address there. */
type BridgeHop = NextHop & { readonly address: string };

/**
 * A list of all families waits while the kernel changes any link on the host, often for tens of
 * milliseconds. Newer kernels list a single family without that lock.
 */
function listByFamily<T>(
  socket: NetlinkSocket,
  { type, buffers: [header = Buffer.of()] }: Request,
  parse: (body: Buffer) => T | undefined,
): T[] {
  return families.flatMap(({ number }) => {
    const buffers = [Buffer.from(header).fill(number, 0, 1)];
    // A kernel without IPv6 answers with the other families.
    return socket.listNow({ type, buffers }, (body) =>
      body[0] === number ? parse(body) : undefined,
    );
  });
}

/**
 * Returns the exits that the container has, with their links. Only a link that is up has routes.
 */
function usableAmong(
  exits: readonly Exit[],
  routes: readonly FoundRoute[],
  addresses: readonly FoundAddress[],
): (Exit & NextHop)[] {
  return exits.flatMap((exit) => {
    const own = addresses.find(({ address }) => withoutPrefix(address) === exit.address);
    const isUp = own && routes.some(({ index }) => index === own.index);
    return isUp ? { ...exit, link: own.index } : [];
  });
}

function firstOfEachFamily<Item extends Exit>(exits: readonly Item[]): Item[] {
  const firstLike = ({ address }: Exit) =>
    exits.find((exit) => familyOf(exit.address) === familyOf(address));
  return exits.filter((exit) => exit === firstLike(exit));
}

function inHost<T>(libc: Libc, work: (host: OpenNamespace) => T): T {
  using host = new OpenNamespace(libc, ownNamespace);
  return work(host);
}

/** Also those of links without a carrier, such as an idle bridge, which Node does not list. */
export function hostAddresses(libc: Libc): string[] {
  const found = inHost(libc, ({ socket }) => listByFamily(socket, getAddresses, parseAddress));
  return found.map(({ address }) => withoutPrefix(address));
}

/** Makes the host ask again who has these addresses on its bridge. */
export function forgetNeighbors(libc: Libc, bridge: string, addresses: readonly string[]): void {
  inHost(libc, (host) => {
    const index = host.indexOf(bridge);
    if (index !== undefined) host.socket.run(...addresses.map((one) => deleteNeighbor(index, one)));
  });
}

export class BridgedSandbox {
  readonly #libc: Libc;
  readonly #namespace: OpenNamespace;
  readonly #bridge: string;
  readonly #changes: ChangeSocket;
  /** By prefix: the default route that was added last. A tunnel may have ended with it since. */
  readonly #added = new Map<string, FoundRoute>();
  /** What `routeStarting` has left behind, and what it has returned. */
  #started: { readonly state: string; readonly mapped: MappedAddress[] } | undefined;

  /** Takes the namespace over. `onMessages` is called once after each call of `takeChanges`. */
  constructor(libc: Libc, namespace: OpenNamespace, bridge: string, onMessages: () => void) {
    this.#libc = libc;
    this.#namespace = namespace;
    this.#bridge = bridge;
    try {
      this.#changes = namespace.inside(() => new ChangeSocket(libc, 'routing', onMessages));
    } catch (thrown) {
      namespace.close();
      throw thrown;
    }
  }

  close(): void {
    this.#changes.close();
    this.#namespace.close();
  }

  /** Returns whether anything has changed since the last call. */
  takeChanges(): boolean {
    return this.#changes.takeChanges(({ type, body }) => {
      const found = type === RTM.NEWROUTE ? parseRouteOfAnyTable(body) : undefined;
      if (found && isDefaultRoute(found)) this.#added.set(found.route.prefix, found);
    });
  }

  /** Returns the indexes of the container's ports on the bridge. */
  readPorts(): number[] {
    const links = inHost(this.#libc, (host) => linksOfSandbox(host, this.#namespace));
    return links.flatMap(({ port }) => (port?.bridge === this.#bridge ? port.index : []));
  }

  /**
   * Like `route`, for a container whose program may read its routes at any moment. Each question
   * about a link waits for the kernel's lock, on a busy host for a tenth of a second. So this
   * replaces Docker's routes before it asks one, and asks none while nothing has changed.
   */
  routeStarting(exits: readonly Exit[]): MappedAddress[] {
    const routes = this.#routes();
    const addresses = this.#addresses();
    const docker = this.#hopsAmong(addresses);
    const wanted = firstOfEachFamily(usableAmong(exits, routes, addresses));
    const defaults = routes.filter(isDefaultRoute);
    const notTo = (hops: readonly NextHop[]) =>
      defaults.filter((found) => !hops.some((hop) => leadsTo(found, hop)));
    const stateWith = (others: readonly FoundRoute[]) => JSON.stringify([docker, wanted, others]);
    if (this.#started?.state === stateWith(notTo(wanted))) return this.#started.mapped;
    if (this.#started === undefined && defaults.length === 0) return [];
    const [bridgeEnd] = docker;
    const hasOnlyDockers = defaults.length === docker.length && notTo(docker).length === 0;
    if (bridgeEnd && hasOnlyDockers && wanted.length > 0) {
      const gateways = { docker, wanted, noted: [], known: [], isOtherNetwork: () => false };
      const alias = noteOf(wanted.map(({ gateway }) => gateway));
      const requests = [...routeRequests(routes, gateways), setLink(bridgeEnd.link, { alias })];
      this.#namespace.socket.run(...requests);
    }
    const mapped = this.route(exits);
    this.#started = { state: stateWith(notTo([...wanted, ...docker])), mapped };
    return mapped;
  }

  /**
   * Routes the container through the first of `exits` that it has, for each family. Without exits
   * it gets Docker's interface back. Returns the addresses at which it no longer answers itself.
   */
  route(exits: readonly Exit[]): MappedAddress[] {
    const { socket } = this.#namespace;
    const [routes, addresses] = [this.#routes(), this.#addresses()];
    const { link, docker = [] } = this.#bridgeEnd(routes, addresses) ?? {};
    const usable = usableAmong(link ? exits : [], routes, addresses);
    const wanted = firstOfEachFamily(usable);
    const exitLike = (address: string) =>
      wanted.find((exit) => familyOf(exit.address) === familyOf(address));
    // Without an exit for IPv4, the ports could arrive nowhere but on Docker's interface.
    const isReplaced = docker[0] !== undefined && exitLike(docker[0].address) !== undefined;
    const noted = gatewaysIn(link?.alias ?? '');
    const known = exits.map(({ gateway }) => gateway);
    const alias = noteOf(wanted.map(({ gateway }) => gateway));
    const isGivenBack = noted.length > 0 && !isReplaced;
    const hops = link?.isUp || isGivenBack ? docker : [];
    const added = [...this.#added.values()].filter(
      (found) => link?.isUp === false && !docker.some((hop) => leadsTo(found, hop)),
    );
    this.#added.clear();
    const isOtherNetwork = (index: number): boolean =>
      index !== link?.index &&
      !usable.some((exit) => exit.link === index) &&
      this.#namespace.link(index)?.type === 'veth';
    socket.run(
      ...(link?.isUp === false && isGivenBack ? [setLink(link.index, { isUp: true })] : []),
      ...routeRequests([...routes, ...added], {
        docker: hops,
        wanted,
        noted,
        known,
        isOtherNetwork,
      }),
      ...(link && alias !== noteOf(noted) ? [setLink(link.index, { alias })] : []),
    );
    if (link === undefined || !isReplaced) return [];
    if (link.isUp) this.#setDown(link.index, link.name);
    const { mac = '', mtu = 0 } = inHost(this.#libc, (host) => host.link(this.#bridge)) ?? {};
    return docker.flatMap(({ address: bridged, gateway }) => {
      const exit = exitLike(bridged);
      const bridge = { address: gateway, mac, mtu };
      return exit ? { networkId: exit.networkId, address: exit.address, bridged, bridge } : [];
    });
  }

  #routes(): FoundRoute[] {
    return listByFamily(this.#namespace.socket, getRoutes, parseRouteOfAnyTable);
  }

  #addresses(): FoundAddress[] {
    return listByFamily(this.#namespace.socket, getAddresses, parseAddress);
  }

  /** Returns those of the container's addresses that are in a subnet of the bridge. */
  #hopsAmong(addresses: readonly FoundAddress[]): BridgeHop[] {
    const gateways = inHost(this.#libc, (host) => {
      const bridge = host.indexOf(this.#bridge);
      const all = listByFamily(host.socket, getAddresses, parseAddress);
      return all.flatMap(({ index, address }) => (index === bridge ? withoutPrefix(address) : []));
    });
    return addresses.flatMap(({ index: link, address: prefixed }) => {
      const [address, length] = split(prefixed);
      const subnet = cidrAround(addressOf(address), length);
      const gateway = gateways.find((each) => contains(subnet, addressOf(each)));
      return gateway === undefined ? [] : { link, gateway, address };
    });
  }

  /** Finds Docker's interface, once Docker has given it a default route for each family. */
  #bridgeEnd(
    routes: readonly FoundRoute[],
    addresses: readonly FoundAddress[],
  ): { link: FoundLink; docker: BridgeHop[] } | undefined {
    const hops = this.#hopsAmong(addresses);
    const defaults = routes.filter(isDefaultRoute);
    for (const index of new Set(hops.map(({ link }) => link))) {
      const docker = hops.filter(({ link }) => link === index);
      const isRouted = docker.every((hop) => defaults.some((found) => leadsTo(found, hop)));
      const link = this.#namespace.link(index);
      if (link && (isRouted || gatewaysIn(link.alias).length > 0)) return { link, docker };
    }
    return undefined;
  }

  #setDown(index: number, name = this.#namespace.link(index)?.name): void {
    const keepsIpv6 = `net/ipv6/conf/${name}/keep_addr_on_down`;
    this.#namespace.inside(() => writeSysctl(keepsIpv6, '1'));
    this.#namespace.socket.run(setLink(index, { isUp: false }));
  }
}
