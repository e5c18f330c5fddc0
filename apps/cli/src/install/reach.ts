// Chooses the first manager and its addresses by the paths that have answered. Pure.

import { crossesInternet } from '@skein/share';
import { checkFailed } from '../machine/machine-checks';
import type { Path } from './probes';
import type { Machine } from './survey';

/** Where the other hosts find a manager. */
export interface ManagerPlace {
  readonly address: string;
  readonly publicAddress?: string | undefined;
  readonly dnsName?: string | undefined;
}

const takesManager = ({ packageKind }: Machine): boolean => packageKind !== 'image';

export class Reach {
  constructor(
    private readonly machines: readonly Machine[],
    private readonly paths: readonly Path[],
  ) {}

  /**
   * Whether the machine itself has answered. A closed router answers pings, or refuses connections.
   */
  isCertain(from: Machine, to: Machine, address: string | undefined): boolean {
    const { answers = [] } = this.#path(from, to, address) ?? {};
    const isNear = answers.includes('ping') && !crossesInternet(address!);
    return from === to || answers.includes('ssh') || isNear;
  }

  /** Many servers take SSH only from their owner. Their other answers count at a public address. */
  isLikely(from: Machine, to: Machine, address: string): boolean {
    if (this.isCertain(from, to, address)) return true;
    const { answers = [] } = this.#path(from, to, address) ?? {};
    return crossesInternet(address) && (answers.length > 0 || from.hasProxy);
  }

  /**
   * A machine with a public address of IPv6 may be at home, so there only its own answer counts.
   */
  mayBeManager(machine: Machine, address: string | undefined): boolean {
    if (address === undefined || !takesManager(machine)) return false;
    return this.machines.every((from) =>
      address.includes(':')
        ? this.isCertain(from, machine, address)
        : this.isLikely(from, machine, address),
    );
  }

  /**
   * Returns the first of these addresses of the manager that the machine reaches, or else another.
   */
  wayTo(from: Machine, manager: Machine, preferred: readonly string[]): Path | undefined {
    const addresses = [...preferred, ...manager.addresses.map(({ address }) => address)];
    const reached = addresses.find((address) => this.isLikely(from, manager, address));
    return this.#path(from, manager, reached);
  }

  existingManager(manager: Machine): Lead {
    const { address, publicAddress, dnsName } = manager.host!;
    return new Lead(manager, { address, publicAddress, dnsName }, this);
  }

  /** Prefers a machine that all others reach at an address of its own to one behind 1:1 NAT. */
  firstManager(given: readonly Machine[]): Lead {
    const { machines } = this;
    const candidates = given.filter(takesManager);
    if (candidates.length === 0) {
      throw checkFailed(
        `Skein can run only in a container on ${given.map(({ name }) => name).join(', ')}`,
        'A container can be only a worker. Add a host with systemd for the manager.',
      );
    }
    const direct = candidates.flatMap((lead) =>
      lead.addresses.map(({ address }) => ({ lead, place: { address } as ManagerPlace })),
    );
    const translated = candidates.flatMap((lead) => {
      const { addresses, outsideAddress: publicAddress } = lead;
      if (!addresses[0] || !publicAddress) return [];
      return { lead, place: { address: addresses[0].address, publicAddress } };
    });
    // Hosts that are added later must find a single machine in a cloud.
    const isAloneInCloud =
      machines.length === 1 && translated.some(({ place }) => crossesInternet(place.publicAddress));
    const rated = (isAloneInCloud ? translated : [...direct, ...translated]).flatMap((option) => {
      const rating = this.#rating(option.lead, option.place.publicAddress ?? option.place.address);
      return rating === undefined ? [] : { ...option, rating };
    });
    const [best] = rated.sort((one, other) => other.rating - one.rating);
    if (best === undefined) {
      throw checkFailed(
        `None of these hosts is reached by all the others: ${candidates.map(({ name }) => name).join(', ')}`,
        'Add a host with a public address, and open its port 8480/tcp. If they share a network, allow SSH or ping between them.',
      );
    }
    const { lead, place } = best;
    const dnsName = this.#nameOf(lead, place.publicAddress ?? place.address);
    return new Lead(lead, { ...place, dnsName }, this);
  }

  /**
   * Undefined if some machine has no way there. Certain answers count most, and then one address
   * for all.
   */
  #rating(lead: Machine, address: string): number | undefined {
    const others = this.machines.filter((machine) => machine !== lead);
    const ways = others.map((from) => ({ from, path: this.wayTo(from, lead, [address]) }));
    if (ways.some(({ path }) => path === undefined)) return undefined;
    const certain = ways.filter(({ from, path }) => this.isCertain(from, lead, path!.address));
    const atAddress = ways.filter(({ path }) => path!.address === address);
    if (atAddress.length === 0 && others.length > 0) return undefined;
    return certain.length * this.machines.length + atAddress.length;
  }

  /** A private address comes with names that only some networks know. */
  #nameOf(lead: Machine, address: string): string | undefined {
    const isKnown = (from: Machine): boolean =>
      this.paths.some((path) => path.from === from.name && path.to === lead.name && path.isNamed);
    const leadsThere = this.#path(lead, lead, address)?.isNamed === true;
    return crossesInternet(address) && leadsThere && this.machines.every(isKnown)
      ? lead.dnsName
      : undefined;
  }

  #path(from: Machine, to: Machine, address: string | undefined): Path | undefined {
    return this.paths.find(
      (path) => path.from === from.name && path.to === to.name && path.address === address,
    );
  }
}

/** The manager that runs the commands for the cluster, and the paths of the others to it. */
export class Lead {
  readonly #offered: readonly string[];

  constructor(
    readonly machine: Machine,
    readonly place: ManagerPlace,
    private readonly reach: Reach,
  ) {
    this.#offered = [place.publicAddress ?? place.address, ...(machine.host?.otherAddresses ?? [])];
  }

  /** Returns the address that a machine has or gets in the cluster. */
  addressOf(machine: Machine): string | undefined {
    if (machine === this.machine) return this.place.address;
    return machine.host?.address ?? this.#pathFrom(machine)?.source;
  }

  /** Returns the addresses at which these machines reach it, and which it does not offer yet. */
  addressesLackingFor(machines: readonly Machine[]): string[] {
    const used = new Set(machines.flatMap((machine) => this.#pathFrom(machine)?.address ?? []));
    return [...used.difference(new Set([...this.#offered, this.place.address]))];
  }

  /** Whether port 443 may be the machine's only way to the gateway. */
  mayNeedHttps(machine: Machine): boolean {
    const answers = this.#pathFrom(machine)?.answers;
    if (answers === undefined || answers.includes('gateway')) return false;
    return answers.includes('https') || machine.hasProxy;
  }

  mayPromote(machine: Machine): boolean {
    return this.reach.mayBeManager(machine, this.addressOf(machine));
  }

  isBehindNat(machine: Machine): boolean {
    const isReached = this.reach.isCertain(this.machine, machine, this.addressOf(machine));
    return !isReached && !this.mayPromote(machine);
  }

  #pathFrom(machine: Machine): Path | undefined {
    return this.reach.wayTo(machine, this.machine, this.#offered);
  }
}
