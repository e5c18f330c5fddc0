// One network of the committed share, indexed to decide how much of another host's entry counts.
//
// Invariant (P1): a host speaks only for addresses that the committed share grants to it. So a host
// that was removed, or has missed that an address was taken from it, changes nothing here.

import type { Share, ShareEndpoint, ShareService } from '@skein/contracts';
import { cidr, contains, parseAddress, withoutPrefix } from '@skein/ip';
import { floatingAddressesOf } from '@skein/share';
import { holdsFloating } from './current-share';
import type { NewerUse } from './newer-uses';
import { forOthers, type Entry } from './statement';

/** An endpoint, or as much of it as a published service shows. */
type Holder = Pick<ShareEndpoint, 'id' | 'host'> & Partial<ShareEndpoint>;

export class KnownNetwork {
  /** This host has no endpoints there, and knows only the backends of the ports that it accepts. */
  readonly isEntry: boolean;
  /** By first address. */
  readonly holders = new Map<string, Holder>();
  readonly #addressById = new Map<string, string>();
  readonly #hostByMac = new Map<string | undefined, string>();
  readonly #services: readonly ShareService[];

  constructor(
    private readonly share: Share,
    private readonly networkId: string,
  ) {
    const endpoints = share.endpoints.filter((endpoint) => endpoint.networkId === networkId);
    this.#services = (share.services ?? []).filter((service) => service.networkId === networkId);
    this.isEntry = endpoints.length === 0;
    for (const endpoint of endpoints)
      this.holders.set(withoutPrefix(endpoint.addresses[0] ?? ''), endpoint);
    for (const { backends, grants = {} } of this.isEntry ? this.#services : []) {
      for (const [address, grant] of Object.entries(grants))
        this.holders.set(address, { ...grant, id: '', isKept: true });
      for (const { endpointId: id, ...backend } of backends) {
        const [address = ''] = backend.addresses;
        this.holders.set(address, { ...backend, id, use: grants[address]?.use });
      }
    }
    for (const [address, { id, host, mac, isKept }] of this.holders) {
      this.#addressById.set(id, address);
      if (!isKept) this.#hostByMac.set(mac, host);
    }
  }

  /** The address is granted to `host`, or this is an entry host that knows no holder of it. */
  newerUseOf(
    host: string,
    { address, endpoint: told, kept, services = [], checks, labels }: Entry,
  ): NewerUse {
    const holder = this.holders.get(address);
    const isKnown = (service: ShareService): boolean =>
      services.includes(service.name) &&
      (!this.isEntry || service.backendHosts?.includes(host) === true);
    return {
      networkId: this.networkId,
      replaces: holder?.id,
      endpoint: told && this.#accepted(host, address, told, holder),
      ...(kept && holder && { kept: { ...kept, host, networkId: this.networkId } }),
      services: this.#services.filter(isKnown).map(({ name }) => name),
      checks,
      labels,
    };
  }

  /** Returns the endpoint with only the sender's addresses, unless it has another's id or MAC. */
  #accepted(
    host: string,
    address: string,
    told: ShareEndpoint,
    holder: Holder | undefined,
  ): ShareEndpoint | undefined {
    const { id, mac } = told;
    const place = { host, networkId: this.networkId };
    const held = holder?.addresses?.map(withoutPrefix);
    const addresses = told.addresses.filter(
      (text) => held?.includes(withoutPrefix(text)) ?? this.#mayBeOfBackend(withoutPrefix(text)),
    );
    const hasOtherId = (this.#addressById.get(id) ?? address) !== address;
    const hasOtherMac = (this.#hostByMac.get(mac) ?? host) !== host;
    // The registry stops the containers of an earlier boot without a new version.
    const hasEnded = holder?.id === id && holder.isKept;
    if (hasOtherId || hasOtherMac || hasEnded || withoutPrefix(addresses[0] ?? '') !== address)
      return undefined;
    // The two hosts may know different rules, and the labels of an id never change.
    const known = holder?.id === id ? (holder.selectors ?? []) : [];
    const selectors = [...new Set([...known, ...(told.selectors ?? [])])].sort();
    const floating = floatingAddressesOf(told).filter((text) =>
      holdsFloating(this.share, place, text),
    );
    return {
      ...forOthers(told),
      ...place,
      addresses,
      selectors: selectors.length > 0 ? selectors : undefined,
      allowedAddresses: floating.length > 0 ? floating : undefined,
    };
  }

  #mayBeOfBackend(text: string): boolean {
    const parsed = parseAddress(text);
    const network = this.share.networks.find(({ id }) => id === this.networkId);
    if (!parsed.ok || network === undefined) return false;
    const used = this.#services.flatMap(({ addresses, backends }) => [
      ...addresses,
      ...backends.flatMap((backend) => backend.addresses),
    ]);
    const isInside = network.subnets.some(
      (subnet) => contains(cidr(subnet.cidr), parsed.value) && subnet.gateway !== text,
    );
    return isInside && !used.includes(text);
  }
}
