// What the overlay needs to know of this host's own network: the MTU, existing routes, and whether the tunnel address exists.

import { networkInterfaces } from 'node:os';
import type { AgentFault } from '@skein/contracts';
import { address, formatAddress } from '@skein/ip';
import type { Logger } from '@skein/messaging';
import { overheadBytes } from '@skein/share';
import { every, type Time } from '@skein/basics';
import { systemTime } from '@skein/machine';
import { hostRoutes, linkMtuOf } from '@skein/netlink';

export interface UnderlayOptions {
  /** Address of this host's tunnel endpoint. */
  readonly vtep: string;
  /** Undefined: the MTU of the link with the tunnel endpoint. */
  readonly mtu: number | undefined;
  /** The largest overlay packet that gets through to all hosts, if some lose larger ones. */
  readonly measuredMtu: () => number | null;
  readonly onChange: () => void;
  readonly logger: Logger;
}

/** The MTU of Ethernet, used if that of the link is unknown. */
const defaultMtu = 1_500;
/** Maximum size of an IP packet. A loopback device reports one byte more. */
const largestMtu = 65_535;
const measuredEveryMs = 5_000;
/** Routes change seldom, and each change is a commit. */
const routesEveryMs = 30_000;
/**
 * How long the tunnel address counts as present after it was found. Each heartbeat and each confirmed change asks for it, and the
 * search lists all links of the host, of which a container engine has one for each container.
 */
const foundAddressMs = 2_000;

export class Underlay {
  readonly #options: UnderlayOptions;
  #mtu = defaultMtu;
  #routes: string[] | null = null;
  #stops: (() => void)[] = [];

  constructor(options: UnderlayOptions) {
    this.#options = options;
  }

  get mtu(): number {
    return this.#mtu;
  }

  /** Prefixes that the host routes itself; null until the kernel has reported them. */
  get routes(): string[] | null {
    return this.#routes;
  }

  async start(): Promise<void> {
    const { vtep, mtu, logger } = this.#options;
    const found = mtu ?? (await linkMtuOf(vtep));
    if (found === null) logger.warn({ vtep }, 'no link carries the tunnel endpoint');
    this.#mtu = Math.min(found ?? defaultMtu, largestMtu);
    this.#routes = await hostRoutes();
    this.#stops = [
      every(systemTime, measuredEveryMs, () => this.#checkMtu()),
      every(systemTime, routesEveryMs, () => void this.#checkRoutes()),
    ];
  }

  stop(): void {
    for (const stop of this.#stops) stop();
  }

  /**
   * Lowers the MTU if the underlay carries less than this host's link. It is never raised again, since no larger packets are tried
   * afterwards: after a repair of the underlay, the agent must be restarted.
   */
  #checkMtu(): void {
    const { vtep, measuredMtu, onChange, logger } = this.#options;
    const measured = measuredMtu();
    if (measured === null) return;
    const found = measured + (vtep.includes(':') ? overheadBytes.ipv6 : overheadBytes.ipv4);
    if (found >= this.#mtu) return;
    const facts = { linkMtu: this.#mtu, measuredMtu: found };
    logger.warn(facts, 'the underlay has a smaller MTU than the link');
    this.#mtu = found;
    onChange();
  }

  async #checkRoutes(): Promise<void> {
    const routes = await hostRoutes();
    if (routes === null || routes.join() === this.#routes?.join()) return;
    this.#routes = routes;
    this.#options.onChange();
  }
}

/**
 * Returns a check that reports a fault if no link that is up has the tunnel address: the kernel then drops all overlay packets that this
 * host sends. `addressesNow` returns the addresses of links that are up.
 */
export function tunnelCheck(
  vtep: string,
  addressesNow: () => readonly string[] = ownAddresses,
  time: Pick<Time, 'monotonicMs'> = systemTime,
): () => AgentFault[] {
  const wanted = formatAddress(address(vtep));
  let foundAt = -Infinity;
  return () => {
    if (time.monotonicMs() - foundAt < foundAddressMs) return [];
    if (addressesNow().includes(wanted)) {
      foundAt = time.monotonicMs();
      return [];
    }
    const message = `no link that is up has the tunnel address ${vtep}`;
    return [{ code: 'tunnel_address_missing', message }];
  };
}

function ownAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((each) =>
    (each ?? []).map((one) => one.address),
  );
}
