// The namespace of a container that Docker may connect to its own bridge, for the ports of `-p`.
// It stays open, and the kernel announces its changes. bridged-routes.ts and mapped-ports.ts
// describe what Skein puts into it.

import { close } from 'node:fs';
import { cidrAround, cidrText, address as parsed } from '@skein/ip';
import { getAddresses, parseAddress, split, type FoundAddress } from './address-messages';
import {
  dockerRouteOf,
  families,
  parseAnyRule,
  routeRequests,
  ruleRequests,
  type BridgeEnd,
  type Family,
} from './bridged-routes';
import { ChangeSocket } from './change-socket';
import { AF, familyOf } from './codec';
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
import { linksOfSandbox, type SandboxLink } from './sandbox-links';
import { readSysctl, writeSysctl } from './sysctls';

/** An address of the container in one of Skein's networks. */
export interface Exit {
  readonly mac: string;
  readonly address: string;
  /** Absent: the network does not lead outside. */
  readonly gateway?: string | undefined;
}

interface FamilyPlan {
  readonly family: Family;
  readonly bridge: BridgeEnd | undefined;
  readonly exit: (Exit & { readonly link: number }) | undefined;
}

export class BridgedSandbox {
  readonly #libc: Libc;
  readonly #namespace: OpenNamespace;
  readonly #bridge: string;
  readonly #changes: ChangeSocket[] = [];
  #links: readonly SandboxLink[] = [];
  /** The translations that this process has written last. */
  #written: string | undefined;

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

  /** Reads the container's links, and returns the indexes of its ports on the bridge. */
  readPorts(): number[] {
    const host = new OpenNamespace(this.#libc, ownNamespace);
    try {
      this.#links = linksOfSandbox(host, this.#namespace);
    } finally {
      host.close();
    }
    return this.#links.flatMap(({ port }) => (port?.bridge === this.#bridge ? port.index : []));
  }

  /**
   * Routes the container through the first of `exits` that `readPorts` has found, for each family.
   * Without exits, or without a port on the bridge, the container gets Docker's routes.
   */
  route(exits: readonly Exit[]): void {
    const { socket } = this.#namespace;
    const routes = socket.listNow(getRoutes, parseRouteOfAnyTable);
    const rules = socket.listNow(getRules, parseAnyRule);
    const plans = this.#plan(exits, routes, socket.listNow(getAddresses, parseAddress));
    const translations = plans.flatMap(({ bridge, exit }): Translation | [] =>
      bridge && exit ? { from: bridge.address, to: exit.address, includesUdp: !!exit.gateway } : [],
    );
    const requests = plans.flatMap(({ family, bridge, exit }) => {
      const hop =
        exit?.gateway === undefined ? undefined : { link: exit.link, gateway: exit.gateway };
      const { additions, removals } = ruleRequests(family, rules, !!bridge && !!hop);
      return [...additions, ...routeRequests(family, routes, bridge, hop), ...removals];
    });
    // Skein's routes would lose the replies of mapped ports without the translations.
    if (translations.length === 0) socket.run(...requests);
    const hasTranslated = this.#translate(translations);
    if (translations.length > 0) socket.run(...requests);
    if (hasTranslated) this.#forgetFlows(plans).catch(() => undefined);
  }

  #plan(
    exits: readonly Exit[],
    routes: readonly FoundRoute[],
    addresses: readonly FoundAddress[],
  ): FamilyPlan[] {
    const bridges = families.map((family) => this.#bridgeEnd(family, routes, addresses));
    // Docker needs its route to the subnet until it has added its default route.
    const isBridged = bridges.some((bridge) => bridge !== undefined);
    const usable = (isBridged ? exits : []).flatMap((exit) => {
      const link = this.#links.find(({ mac, isUp }) => isUp && mac === exit.mac)?.index;
      const hasAddress = addresses.some(
        ({ index, address }) => index === link && split(address)[0] === exit.address,
      );
      return link !== undefined && hasAddress ? { ...exit, link } : [];
    });
    return families.map((family, at) => {
      const own = usable.filter(({ address }) => familyOf(address) === family.number);
      return { family, bridge: bridges[at], exit: own.find(({ gateway }) => gateway) ?? own[0] };
    });
  }

  #bridgeEnd(
    family: Family,
    routes: readonly FoundRoute[],
    addresses: readonly FoundAddress[],
  ): BridgeEnd | undefined {
    const link = this.#links.find(({ port }) => port?.bridge === this.#bridge)?.index;
    const route = link === undefined ? undefined : dockerRouteOf(family, routes, link);
    const own = addresses.find(
      ({ index, address }) => index === link && familyOf(address) === family.number,
    );
    if (route === undefined || own === undefined) return undefined;
    const [address, prefixLength] = split(own.address);
    return { ...route, address, subnet: cidrText(cidrAround(parsed(address), prefixLength)) };
  }

  /** Returns whether it has changed the firewall. A container may have flushed it. */
  #translate(translations: readonly Translation[]): boolean {
    const wanted = JSON.stringify(translations);
    if (translations.length === 0 && wanted === this.#written) return false;
    const socket = this.#namespace.inside(() => new NetlinkSocket(this.#libc, NETLINK.NETFILTER));
    try {
      const found = tablesOf(socket, mappedPortsTable).map(({ table }) => familyAndName(table)[0]);
      if (translations.length + found.length === 0) this.#written = wanted;
      if (wanted === this.#written && found.length === translations.length) return false;
      const refusal = nftCommit(socket, translationRequests(translations, found));
      if (refusal !== undefined)
        throw new Error(`the kernel refuses the nftables rules: ${refusal.message}`);
      if (translations.some(({ from }) => familyOf(from) === AF.INET)) this.#acceptAnySource();
      this.#written = wanted;
      return true;
    } finally {
      // Closing waits for the kernel, so another thread does it.
      close(socket.descriptor, () => undefined);
    }
  }

  /** A strict check of the reverse path would drop clients, since their route is Skein's. */
  #acceptAnySource(): void {
    const [strict, loose] = ['1', '2'];
    const name = this.#links.find(({ port }) => port?.bridge === this.#bridge)?.name ?? '';
    const settingOf = (device: string): string => `net/ipv4/conf/${device}/rp_filter`;
    this.#namespace.inside(() => {
      if (['all', name].some((device) => readSysctl(settingOf(device)) === strict))
        writeSysctl(settingOf(name), loose);
    });
  }

  #forgetFlows(plans: readonly FamilyPlan[]): Promise<void> {
    return this.#namespace.withSocket(NETLINK.NETFILTER, async (socket) => {
      for (const { bridge, exit } of plans) {
        if (bridge === undefined) continue;
        await forgetOtherFlows(
          socket,
          bridge.address,
          exit?.gateway ? exit.address : bridge.address,
        );
      }
    });
  }
}
