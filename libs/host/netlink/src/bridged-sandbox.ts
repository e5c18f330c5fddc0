// The namespace of a container that Docker may connect to its own bridge, for the ports of `-p`.
// It stays open, and the kernel announces its changes. bridged-routes.ts and mapped-ports.ts
// describe what Skein puts into it.

import { getAddresses, parseAddress, split } from './address-messages';
import {
  bridgeEndOf,
  families,
  parseAnyRule,
  routeRequests,
  ruleRequests,
  type BridgeEnd,
  type Family,
} from './bridged-routes';
import { ChangeSocket } from './change-socket';
import { familyOf, type Request } from './codec';
import { ownNamespace, type Libc } from './libc';
import {
  forgetOtherFlows,
  mappedPortsTable,
  translationRequests,
  type Translation,
} from './mapped-ports';
import { NETLINK, NetlinkSocket } from './netlink-socket';
import { familyAndName, nftCommit, tablesOf } from './nftables-messages';
import { OpenNamespace } from './open-namespace';
import { getRoutes, getRules, parseRouteOfAnyTable, type FoundRoute } from './route-messages';
import { linksOfSandbox } from './sandbox-links';
import { readSysctl, writeSysctl } from './sysctls';

/** An address of the container in one of Skein's networks. */
export interface Exit {
  readonly address: string;
  /** Absent: the network does not lead outside. */
  readonly gateway?: string | undefined;
}

interface FamilyPlan {
  readonly family: Family;
  readonly bridge: BridgeEnd | undefined;
  readonly exit: (Exit & { readonly link: number }) | undefined;
}

/**
 * A list of all families waits while the kernel changes any link on the host, often for tens of
 * milliseconds. Newer kernels list a single family without that lock.
 */
function listByFamily<T>(
  socket: NetlinkSocket,
  { type, parts: [header = Buffer.of()] }: Request,
  parse: (body: Buffer) => T | undefined,
): T[] {
  return families.flatMap(({ number }) => {
    const parts = [Buffer.from(header).fill(number, 0, 1)];
    // A kernel without IPv6 answers with the other families.
    return socket.listNow({ type, parts }, (body) =>
      body[0] === number ? parse(body) : undefined,
    );
  });
}

export class BridgedSandbox {
  readonly #libc: Libc;
  readonly #namespace: OpenNamespace;
  readonly #bridge: string;
  readonly #changes: ChangeSocket[] = [];
  /** The translations that this process has written last. */
  #written: string | undefined;
  #retranslated: readonly FamilyPlan[] = [];

  /** Takes the namespace over. `onMessages` is called once after each call of `takeChanges`. */
  constructor(libc: Libc, namespace: OpenNamespace, bridge: string, onMessages: () => void) {
    this.#libc = libc;
    this.#namespace = namespace;
    this.#bridge = bridge;
    try {
      for (const topic of ['routing', 'deletedTables'] as const)
        this.#changes.push(namespace.inside(() => new ChangeSocket(libc, topic, onMessages)));
    } catch (thrown) {
      this.close();
      throw thrown;
    }
  }

  close(): void {
    for (const socket of this.#changes) socket.close();
    this.#namespace.close();
  }

  /** Returns whether anything has changed since the last call. */
  takeChanges(): boolean {
    return this.#changes.map((socket) => socket.takeChanges()).includes(true);
  }

  /** Returns the indexes of the container's ports on the bridge. */
  readPorts(): number[] {
    const links = this.#inHost((host) => linksOfSandbox(host, this.#namespace));
    return links.flatMap(({ port }) => (port?.bridge === this.#bridge ? port.index : []));
  }

  /**
   * Routes the container through the first of `exits` that it has, for each family. Without exits,
   * or without a route through the bridge, the container gets Docker's routes.
   *
   * It asks for no links, since those requests wait while the kernel changes any link on the host.
   * With `isStarting`, the routes come first: the program may read them at any moment.
   */
  route(exits: readonly Exit[], isStarting = false): void {
    const { socket } = this.#namespace;
    const routes = listByFamily(socket, getRoutes, parseRouteOfAnyTable);
    if (isStarting && !routes.some(({ route }) => route.prefix.endsWith('/0'))) return;
    const rules = socket.listNow(getRules, parseAnyRule);
    const plans = this.#plan(exits, routes);
    const requests = plans.flatMap(({ family, bridge, exit }) => {
      const hop = exit?.gateway ? { link: exit.link, gateway: exit.gateway } : undefined;
      const wantsRule = bridge !== undefined && hop !== undefined;
      return [
        ...routeRequests(family, routes, bridge, hop),
        ...ruleRequests(family, rules, wantsRule),
      ];
    });
    const areRoutesFirst = isStarting || exits.length === 0;
    if (areRoutesFirst) socket.run(...requests);
    try {
      this.#translate(plans);
    } catch (thrown) {
      // Skein's routes would lose the replies of mapped ports without the translations.
      if (exits.length > 0) this.route([]);
      throw thrown;
    }
    if (!areRoutesFirst) socket.run(...requests);
  }

  /** Lets the UDP flows of mapped ports follow a translation that `route` has changed. */
  async moveFlows(): Promise<void> {
    const plans = this.#retranslated;
    this.#retranslated = [];
    if (plans.length === 0) return;
    await this.#namespace.withSocket(NETLINK.NETFILTER, async (socket) => {
      for (const { bridge, exit } of plans) {
        if (bridge === undefined) continue;
        const target = exit?.gateway ? exit.address : bridge.address;
        await forgetOtherFlows(socket, bridge.address, target);
      }
    });
  }

  #inHost<T>(work: (host: OpenNamespace) => T): T {
    const host = new OpenNamespace(this.#libc, ownNamespace);
    try {
      return work(host);
    } finally {
      host.close();
    }
  }

  #plan(exits: readonly Exit[], routes: readonly FoundRoute[]): FamilyPlan[] {
    const addresses = listByFamily(this.#namespace.socket, getAddresses, parseAddress);
    const gateways = this.#inHost((host) => {
      const bridge = host.indexOf(this.#bridge);
      const all = listByFamily(host.socket, getAddresses, parseAddress);
      return all.flatMap(({ index, address }) => (index === bridge ? split(address)[0] : []));
    });
    const bridges = families.map((family) => bridgeEndOf(family, routes, addresses, gateways));
    // Docker needs its route to the subnet until it has added its default route.
    const isBridged = bridges.some((bridge) => bridge !== undefined);
    const usable = (isBridged ? exits : []).flatMap((exit) => {
      const link = addresses.find(({ address }) => split(address)[0] === exit.address)?.index;
      // A link has routes only while it is up.
      return link !== undefined && routes.some(({ index }) => index === link)
        ? { ...exit, link }
        : [];
    });
    return families.map((family, at) => {
      const own = usable.filter(({ address }) => familyOf(address) === family.number);
      return { family, bridge: bridges[at], exit: own.find(({ gateway }) => gateway) ?? own[0] };
    });
  }

  /** It looks for its tables each time, since a container may flush its firewall. */
  #translate(plans: readonly FamilyPlan[]): void {
    const translations = plans.flatMap(({ bridge, exit }): Translation | [] =>
      bridge && exit ? { from: bridge.address, to: exit.address, includesUdp: !!exit.gateway } : [],
    );
    const wanted = JSON.stringify([translations, plans.map(({ bridge }) => bridge?.link)]);
    if (translations.length === 0 && wanted === this.#written) return;
    const socket = this.#namespace.inside(() => new NetlinkSocket(this.#libc, NETLINK.NETFILTER));
    try {
      const found = tablesOf(socket, mappedPortsTable).map(({ table }) => familyAndName(table)[0]);
      if (translations.length + found.length === 0) this.#written = wanted;
      if (wanted === this.#written && found.length === translations.length) return;
      const refusal = nftCommit(socket, translationRequests(translations, found));
      if (refusal !== undefined)
        throw new Error(`the kernel refuses the nftables rules: ${refusal.message}`);
      for (const { bridge, exit } of plans) if (bridge && exit) this.#acceptAnySource(bridge.link);
      this.#written = wanted;
      this.#retranslated = plans;
    } finally {
      this.#libc.closeLater(socket.descriptor);
    }
  }

  /** A strict check of the reverse path would drop clients, since their route is Skein's. */
  #acceptAnySource(link: number): void {
    const [strict, loose] = ['1', '2'];
    const settingOf = (device: string): string => `net/ipv4/conf/${device}/rp_filter`;
    const isStrict = (device: string): boolean => readSysctl(settingOf(device)) === strict;
    this.#namespace.inside(() => {
      const name = ['all', 'default'].some(isStrict) && this.#namespace.link(link)?.name;
      if (name) writeSysctl(settingOf(name), loose);
    });
  }
}
