// Finds the links of containers to Docker's own bridge, and routes their connections past it.

import { dockerBridge } from '@skein/dataplane';
import type { Logger } from '@skein/messaging';
import {
  bridgePortsOf,
  defaultLinksOf,
  linksOfSandbox,
  loadLibc,
  OpenNamespace,
  ownNamespace,
  setDetour,
  type Detour,
  type Libc,
} from '@skein/netlink';
import { sandboxMount } from '@skein/resolver';

export interface Visit {
  /** Docker's key of the sandbox, and the path that the container was reported with. */
  readonly key: string;
  readonly path: string | undefined;
  /** The way through a Skein network for its new connections. Undefined: they take Docker's. */
  readonly detour: (Omit<Detour, 'link'> & { readonly mac: string }) | undefined;
}

export interface Visited {
  /** Its port on Docker's bridge. */
  readonly port: number | undefined;
  /** Docker has set the container's links up so far that a further visit would change nothing. */
  readonly isSettled: boolean;
}

export interface BridgeLinks {
  ports(): number[];
  /** Sets or removes the detour. Undefined if the sandbox does not exist. */
  visit(visit: Visit): Visited | undefined;
}

export class SystemBridgeLinks implements BridgeLinks {
  #libc: Libc | undefined;
  /** The last one that was logged. */
  #fault: string | undefined;

  constructor(
    private readonly dockerSocket: string | undefined,
    private readonly logger: Logger,
  ) {}

  async load(): Promise<void> {
    this.#libc = await loadLibc();
  }

  ports(): number[] {
    return this.#inside(ownNamespace, (host) => bridgePortsOf(host, dockerBridge)) ?? [];
  }

  visit({ key, path, detour }: Visit): Visited | undefined {
    let port: number | undefined;
    try {
      const mount = sandboxMount(this.#loaded, this.dockerSocket, key) ?? path;
      return this.#inside(mount, (sandbox) => {
        const links = this.#inside(ownNamespace, (host) => linksOfSandbox(host, sandbox)) ?? [];
        const bridged = links.find((link) => link.port?.bridge === dockerBridge);
        const own = links.find(({ mac, isUp }) => isUp && mac === detour?.mac);
        port = bridged?.port?.index;
        // Another network has become the gateway, or the container has chosen one, such as a VPN.
        const [gatewayLink = bridged?.index] = defaultLinksOf(sandbox);
        const hasOtherGateway = gatewayLink !== bridged?.index;
        const isWanted = detour && own && bridged && !hasOtherGateway;
        setDetour(sandbox, isWanted ? { ...detour, link: own.index } : undefined);
        // A link that Docker has added since the list was read may be that of its bridge.
        const isListed = links.some(({ index }) => index === gatewayLink);
        return {
          port,
          isSettled: isListed && (hasOtherGateway || detour === undefined || own !== undefined),
        };
      });
    } catch (thrown) {
      const fault = String(thrown);
      if (fault !== this.#fault)
        this.logger.warn({ sandbox: key, fault }, 'failed to route a container through its policy');
      this.#fault = fault;
      // The port must be closed even if the container gets no detour.
      return { port, isSettled: false };
    }
  }

  get #loaded(): Libc {
    if (this.#libc === undefined) throw new Error('the C library is not loaded yet');
    return this.#libc;
  }

  #inside<T>(path: string | undefined, work: (namespace: OpenNamespace) => T): T | undefined {
    const namespace = path === undefined ? undefined : OpenNamespace.at(this.#loaded, path);
    try {
      return namespace && work(namespace);
    } finally {
      namespace?.close();
    }
  }
}
