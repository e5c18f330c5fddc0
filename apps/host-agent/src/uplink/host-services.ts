// What uplinks need from other programs of the host: its firewall, routes and resolver. They are
// checked regularly while there are uplinks, but a firewall that was in order is read again only
// after it may have changed. What was set stays when the agent ends (P4).

import { networkInterfaces } from 'node:os';
import type { HostState, ShareChanges } from '@skein/agent';
import { atMost, Rounds, type Time } from '@skein/basics';
import type { ShareNetwork } from '@skein/contracts';
import { hostLinkPrefix } from '@skein/kernel';
import { hasOutbound, hasUplink, hostLinkName } from '@skein/dataplane';
import { fault, type Fault } from '@skein/problems';
import { standInOf } from '@skein/share';
import { divertedUplinks } from './diverted-uplinks';
import { hasLegacyTables, keepFirewall, type FirewallNeeds } from './host-firewall';
import { hiddenNetworks, keepHostNames } from './host-names';
import type { UplinkUse } from './iptables-plan';

export interface HostServicesOptions extends Pick<
  HostState,
  'hostId' | 'netnsPrefix' | 'share' | 'logger'
> {
  readonly vtep: string;
  readonly mayChangeIptables: boolean;
  /** Whether the kernel has announced a change of the host's nftables since the last call. */
  readonly hasFirewallChanged: () => boolean;
  readonly time: Pick<Time, 'after'>;
}

const pauseMs = { from: 5_000, to: 5_000 };
/** How long the answer to a share waits at most for the programs. */
const maxWaitMs = 1_000;

export class HostServices {
  /** Those with an uplink. */
  #networks: readonly ShareNetwork[] = [];
  /** Undefined before the first share. */
  #text: string | undefined;
  #isDue = false;
  readonly #checks: Rounds;
  #faults: readonly Fault[] = [];
  #lastFailure = '';
  /** The needs for which the firewall was last found in order. */
  #metNeeds: string | undefined;

  constructor(private readonly options: HostServicesOptions) {
    this.#checks = new Rounds(() => this.#tryKeep(), { time: options.time, pauseMs });
  }

  faults(): readonly Fault[] {
    return this.#faults;
  }

  get #place(): { hostId: string; vtep: string } {
    const { hostId, vtep, share } = this.options;
    return { hostId, vtep: standInOf(hostId, share().hosts) ?? vtep };
  }

  share(changes: ShareChanges | null): void {
    if (changes !== null) return;
    this.#networks = this.options.share().networks.filter(hasUplink);
    const text = JSON.stringify(this.#networks);
    this.#isDue ||= text !== this.#text;
    this.#text = text;
  }

  /** Call when the kernel has the share. Never rejects. */
  async programmed(): Promise<void> {
    if (!this.#isDue) return;
    this.#isDue = false;
    const checking = this.check();
    if (this.#networks.length > 0) await atMost(this.options.time, maxWaitMs, checking);
  }

  /** Never rejects. */
  check(): Promise<void> {
    return this.#checks.run();
  }

  stop(): void {
    void this.#checks.stop();
  }

  /** Returns whether another check must follow. */
  async #tryKeep(): Promise<boolean> {
    await this.#keep().catch(({ message: error }: Error) => {
      const level = error === this.#lastFailure ? 'debug' : 'warn';
      this.options.logger.failed("set up the host's firewall or resolver", { fault: error }, level);
      this.#lastFailure = error;
    });
    return this.#networks.length > 0;
  }

  async #keep(): Promise<void> {
    const { mayChangeIptables: mayChange, netnsPrefix, logger } = this.options;
    const networks = this.#networks;
    const own = new Set(networks.map(({ vni }) => hostLinkName(vni)));
    // The chain also serves the uplinks of another cluster on this host.
    const isShared = Object.keys(networkInterfaces()).some(
      (name) => name.startsWith(hostLinkPrefix) && !own.has(name),
    );
    const needs = {
      ipv4: this.#useOf(false),
      ipv6: this.#useOf(true),
      mayChange,
      isShared,
      netnsPrefix,
    };
    const hidden = hiddenNetworks(networks);
    const findings = [
      ...(await this.#keepFirewall(needs)),
      ...(await divertedUplinks(networks, this.#place)),
      ...[...hidden].map(([{ name }, first]) =>
        fault('host_access_overlaps', { first: first.name, name }),
      ),
    ];
    for (const { code, message } of findings) {
      if (!this.#faults.some((known) => known.message === message)) logger.warn({ code }, message);
    }
    this.#faults = [...new Map(findings.map((found) => [found.message, found])).values()];
    await keepHostNames(
      networks,
      new Set(networks.filter((each) => each.hostAccess === true && !hidden.has(each))),
    );
  }

  async #keepFirewall(needs: FirewallNeeds): Promise<Fault[]> {
    const { hasFirewallChanged, logger } = this.options;
    const text = JSON.stringify(needs);
    // The legacy variant of iptables announces nothing.
    const mayDiffer = hasFirewallChanged() || hasLegacyTables('ip') || hasLegacyTables('ip6');
    if (!mayDiffer && text === this.#metNeeds) return [];
    this.#metNeeds = undefined;
    const findings = await keepFirewall(needs, logger);
    if (findings.length === 0) this.#metNeeds = text;
    return findings;
  }

  #useOf(isIpv6: boolean): UplinkUse {
    const networks = this.#networks.filter(({ subnets }) =>
      subnets.some(({ cidr }) => cidr.includes(':') === isIpv6),
    );
    const ids = new Set(networks.map(({ id }) => id));
    const services =
      this.options.share().services?.filter(({ networkId }) => ids.has(networkId)) ?? [];
    const uplinks = networks.flatMap(({ vni, subnets }) =>
      subnets.map(({ cidr }) => [cidr, hostLinkName(vni)] as const),
    );
    return {
      uplinks: Object.fromEntries(uplinks),
      ports: services.flatMap(({ id: serviceId, name: service, ports = [] }) =>
        ports
          .filter(({ address }) => address === undefined || address.includes(':') === isIpv6)
          .map((port) => ({ serviceId, service, port })),
      ),
      hasOutbound: networks.some(hasOutbound),
      hasPorts: networks.some(({ entryHosts }) => entryHosts?.includes(this.options.hostId)),
    };
  }
}
