// What the overlay needs to know of this host's own network: the MTU, what its kernel and card can do, existing routes, and whether the
// tunnel address exists.

import { existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import type { Feature } from '@skein/contracts';
import { address, formatAddress } from '@skein/ip';
import type { Logger } from '@skein/messaging';
import { every, type Time } from '@skein/basics';
import { systemTime } from '@skein/machine';
import {
  cardRefusal,
  hostRoutes,
  setGsoMaxBytes,
  underlayLinkOf,
  wireguardSupport,
  type CardSetting,
  type FastPathSettings,
  type UnderlayLink,
} from '@skein/netlink';
import { fault, type Fault } from '@skein/problems';
import { tunnelMtuOf } from '@skein/share';
import {
  gsoMaxBytesOf,
  hostFeatures,
  kernelLimitsOf,
  missingFeatures,
  overlayRefusal,
  underlayTuning,
  type HostFacts,
} from './host-features';
import { noAbilities, type KernelAbilities } from './kernel-abilities';

export interface UnderlayOptions {
  /** Address of this host's tunnel endpoint. */
  readonly vtep: string;
  /** Undefined: the MTU of the link with the tunnel endpoint. */
  readonly mtu: number | undefined;
  /** Whether the link and its network cards may be set for BIG TCP. */
  readonly mayTune: boolean;
  readonly tryKernel: () => Promise<KernelAbilities>;
  /** Absent: the host's setting turns the fast path off. */
  readonly fastPath?: FastPathOptions | undefined;
  readonly onChange: () => void;
  readonly logger: Logger;
}

interface FastPathOptions {
  readonly card: CardSetting;
  /** Rejects with the reason if the fast path can't run. */
  readonly use: (settings: Omit<FastPathSettings, 'vxlanPort'>) => Promise<void>;
}

/** The MTU of Ethernet, used if that of the link is unknown. */
const defaultMtu = 1_500;
/** Maximum size of an IP packet. A loopback device reports one byte more. */
const largestMtu = 65_535;
const linkEveryMs = 5_000;
/** Routes change seldom, and each change is a commit. */
const routesEveryMs = 30_000;
/**
 * How long the tunnel address counts as present after it was found. Each heartbeat and each confirmed change asks for it, and the
 * search lists all links of the host, of which a container engine has one for each container.
 */
const foundAddressMs = { least: 2_000, perAddress: 100, most: 10_000 };

/**
 * Whether the kernel supports IPv6, which probes need. IPv6 may be disabled in this namespace, as
 * in many containers, but the namespaces of networks start with the kernel's defaults.
 */
export const hasIpv6 = (): boolean => existsSync('/proc/net/if_inet6');

export class Underlay {
  /** The MTU that was configured or last found. */
  #linkMtu: number | undefined;
  #facts: HostFacts = {
    ...noAbilities('the kernel has not been tried yet'),
    hasIpv6: hasIpv6(),
    devices: [],
  };
  #hasTuningFailed = false;
  #fastCard: number | undefined;
  #cardPeers: readonly string[] = [];
  #routes: string[] | null = null;
  #stops: (() => void)[] = [];

  constructor(private readonly options: UnderlayOptions) {}

  get mtu(): number {
    return Math.min(this.#linkMtu ?? defaultMtu, largestMtu);
  }

  get tunnelMtu(): number {
    return tunnelMtuOf({ vtep: this.options.vtep, underlayMtu: this.mtu });
  }

  get features(): Feature[] {
    return hostFeatures(this.#facts);
  }

  /** The reason for each feature that the host lacks. Undefined: it lacks none. */
  get missingFeatures(): Record<string, string> | undefined {
    const missing = missingFeatures(this.#facts);
    return Object.keys(missing).length === 0 ? undefined : missing;
  }

  get kernelLimits(): KernelAbilities['limits'] {
    return kernelLimitsOf(this.#facts);
  }

  /** A host that can't carry the overlay has a fault even while it has no networks. */
  get faults(): Fault[] {
    const reason = overlayRefusal(this.#facts);
    return reason === undefined ? [] : [fault('program_failed.host', { reason }, {})];
  }

  get hasFastPath(): boolean {
    return this.features.includes('fast-path');
  }

  /** The index of the card that the fast path may use. */
  get fastCard(): number | undefined {
    return this.#fastCard;
  }

  /** The fast path uses the card only for the hosts with these tunnel addresses. */
  allowCard(cardPeers: readonly string[]): void {
    const { fastPath, logger } = this.options;
    this.#cardPeers = cardPeers;
    fastPath?.use({ card: this.#fastCard, cardPeers }).catch((thrown: unknown) => {
      logger.failed('tell the fast path of its peers', { fault: String(thrown) });
    });
  }

  /** The largest packet for the devices of networks. */
  get gsoMaxBytes(): number | undefined {
    return gsoMaxBytesOf(this.#facts);
  }

  /** Prefixes that the host routes itself; null until the kernel has reported them. */
  get routes(): string[] | null {
    return this.#routes;
  }

  async start(): Promise<void> {
    const { vtep, mayTune, tryKernel, logger } = this.options;
    this.#facts = { ...this.#facts, ...(await tryKernel()) };
    await this.#checkWireguard();
    await this.#checkLink();
    for (const [feature, reason] of Object.entries(missingFeatures(this.#facts)))
      logger.info({ feature, reason }, 'the host lacks a feature');
    for (const { message } of this.faults)
      logger.error({ fault: message }, 'the kernel lacks a part');
    if (this.#linkMtu === undefined) logger.warn({ vtep }, 'no link carries the tunnel endpoint');
    if (mayTune && !this.features.includes('big-tcp-capable')) {
      logger.warn({ vtep }, 'the underlay is not tuned: the kernel or the card has no BIG TCP');
    }
    this.#routes = await hostRoutes();
    this.#stops = [
      every(systemTime, linkEveryMs, () => void this.#checkLink()),
      every(systemTime, routesEveryMs, () => void this.#checkRoutes()),
      every(systemTime, routesEveryMs, () => void this.#checkWireguard()),
    ];
  }

  stop(): void {
    for (const stop of this.#stops) stop();
  }

  /** The program may be installed later. Once found, the feature stays: a running program goes on when its package is replaced. */
  async #checkWireguard(): Promise<void> {
    if (this.#facts.wireguard !== undefined) return;
    const { kind } = await wireguardSupport();
    if (kind !== 'none') this.#facts = { ...this.#facts, wireguard: kind };
  }

  /** Changed features need no `onChange`: the registry sees them in the next heartbeat. */
  async #checkLink(): Promise<void> {
    const { vtep, mtu, mayTune, onChange } = this.options;
    let link = await underlayLinkOf(vtep);
    if (link !== null && mayTune && (await this.#tune(link))) link = await underlayLinkOf(vtep);
    if (link !== null) this.#facts = { ...this.#facts, link, devices: link.devices };
    await this.#checkFastPath(link);
    const found = mtu ?? link?.mtu;
    if (found === undefined || found === this.#linkMtu) return;
    this.#linkMtu = found;
    onChange();
  }

  async #checkFastPath(link: UnderlayLink | null): Promise<void> {
    const { vtep, fastPath, onChange } = this.options;
    const before = this.#facts.fastPath;
    if (before?.refusal !== undefined) return;
    let now: HostFacts['fastPath'];
    try {
      if (fastPath === undefined) throw new Error('SKEIN_FAST_PATH is false');
      const noProbes = this.#facts.hasIpv6 ? undefined : 'the kernel has no IPv6 for its probes';
      now = { cardRefusal: (await cardRefusal(link, vtep, fastPath.card)) ?? noProbes };
      const card = now.cardRefusal === undefined ? link?.index : undefined;
      const hasChanged = before === undefined || card !== this.#fastCard;
      this.#fastCard = card;
      if (hasChanged) await fastPath.use({ card, cardPeers: this.#cardPeers });
    } catch (thrown) {
      this.#fastCard = undefined;
      const { message } = thrown as Error;
      // Once the programs are loaded, only the card can fail, and it is tried again.
      now = before === undefined ? { refusal: message } : { cardRefusal: message };
    }
    this.#facts = { ...this.#facts, fastPath: now };
    if (before !== undefined && before.cardRefusal !== now.cardRefusal) onChange();
  }

  /** Returns whether it has changed the devices. They are set again if another program or their driver resets them. */
  async #tune({ devices }: UnderlayLink): Promise<boolean> {
    const { logger } = this.options;
    const bytes = underlayTuning({ ...this.#facts, devices });
    if (bytes === null || this.#hasTuningFailed) return false;
    const names = devices.map(({ name }) => name);
    try {
      await setGsoMaxBytes(names, bytes);
      logger.info({ devices: names, bytes }, 'underlay tuned for BIG TCP');
    } catch (thrown) {
      this.#hasTuningFailed = true;
      logger.failed('tune the underlay', { devices: names, fault: String(thrown) });
    }
    return true;
  }

  async #checkRoutes(): Promise<void> {
    const routes = await hostRoutes();
    if (routes === null || routes.join() === this.#routes?.join()) return;
    this.#routes = routes;
    this.options.onChange();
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
): () => Fault[] {
  const wanted = formatAddress(address(vtep));
  let foundUntilMs = -Infinity;
  return () => {
    if (time.monotonicMs() < foundUntilMs) return [];
    const addresses = addressesNow();
    if (addresses.includes(wanted)) {
      const { least, perAddress, most } = foundAddressMs;
      const forMs = Math.min(most, Math.max(least, addresses.length * perAddress));
      foundUntilMs = time.monotonicMs() + forMs;
      return [];
    }
    return [fault('tunnel_address_missing', { vtep }, {})];
  };
}

function ownAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((each) =>
    (each ?? []).map((one) => one.address),
  );
}
