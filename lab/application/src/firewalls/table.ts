// Tries a connection from each place to each port of the others, over IPv4 and IPv6.

import type { HostId, Hosts } from '../hosts';
import { namespaceCommand, places, privatePort, publicAddresses, type Place } from './places';

export type Family = keyof typeof publicAddresses;

export interface Target {
  readonly to: Place;
  /** `second`: the private port at the address that Docker gives a container for `-p`. */
  readonly kind: 'private' | 'second' | 'mapped' | 'published';
  readonly family: Family;
  readonly address: string;
  readonly port: number;
}

export interface Answer {
  readonly isConnected: boolean;
  readonly page?: string;
}

export interface Cell extends Target, Answer {
  readonly from: Place;
  readonly name: string;
  /** The right server has answered. */
  readonly isOpen: boolean;
}

/** All connections of a table wait together, so this is the time of the whole table. */
const timeoutMs = 4_000;
const families = ['ipv4', 'ipv6'] as const;

/** Skein keeps these closed on any host, as the manual says. */
export function isClosedByDesign({ from, to, kind }: Cell): boolean {
  if (kind === 'second') return from.kind !== 'host';
  if (kind !== 'private') return false;
  if (to.kind === 'skein') return from.network !== to.network;
  return from.kind === 'skein' && (to.kind === 'docker' || to.kind === 'podman');
}

export class Site {
  constructor(
    readonly hosts: Hosts,
    readonly host: HostId,
  ) {}

  on(script: string): Promise<string> {
    return this.hosts.on(this.host, script);
  }

  /** Runs a script of the lab in a namespace of the host, and returns the JSON that it prints. */
  async runIn<Result>(namespace: string, script: string, args: readonly string[]): Promise<Result> {
    const root = `/proc/$(cat "$world/${this.host}/pid")/root`;
    const printed = await this.hosts.outside(
      `[ ! -e ${root}/etc/skein/ca.pem ] || export NODE_EXTRA_CA_CERTS=${root}/etc/skein/ca.pem
       exec nsenter --net=${root}${namespace} "$@"`,
      process.execPath,
      this.hosts.file(script),
      ...args,
    );
    return JSON.parse(printed) as Result;
  }

  fetch(namespace: string, targets: readonly Pick<Target, 'address' | 'port'>[]) {
    const texts = targets.map(({ address, port }) => `${address} ${port}`);
    return this.runIn<Answer[]>(namespace, 'reach.mjs', [String(timeoutMs), ...texts]);
  }

  /** With `only`, it measures the row and the column of that place. */
  async measure(all = places, only?: Place): Promise<Cell[]> {
    const found = await this.#locate(all);
    const targets = found.flatMap(({ place, addresses }) => targetsOf(place, addresses));
    const rows = found.map(async ({ place: from, namespace }) => {
      const others = targets
        .filter(({ to, kind }) => to !== from || kind === 'published')
        .filter(({ to }) => only === undefined || only === from || only === to);
      const answers = await this.fetch(namespace, others);
      return others.map((target, at): Cell => {
        const { to, kind, family } = target;
        const { isConnected = false, page } = answers[at] ?? {};
        const name = `${from.name} → ${to.name}, ${kind}, ${family}`;
        return { ...target, from, name, isConnected, isOpen: page === to.name };
      });
    });
    return (await Promise.all(rows)).flat();
  }

  /** Returns the namespace of each place, and its addresses in the order of their links. */
  async #locate(
    all: readonly Place[],
  ): Promise<{ place: Place; namespace: string; addresses: string[] }[]> {
    const list = `nsenter --net=$path ip -o address show scope global | awk '{ print $2, $4 }' | sort -s -k 1,1`;
    const script = all.map((place) => `path=$(${namespaceCommand(place)}); echo $path $(${list})`);
    const lines = (await this.on(script.join('\n'))).split('\n');
    return all.map((place, at) => {
      const [namespace = '', ...words] = lines[at]?.split(' ') ?? [];
      const addresses = words.flatMap((word) => /^(.+)\/\d+$/.exec(word)?.[1] ?? []);
      return { place, namespace, addresses };
    });
  }
}

function targetsOf(to: Place, addresses: readonly string[]): Target[] {
  return families.flatMap((family) => {
    const ofHost = publicAddresses[family];
    const own = addresses.filter((address) => address.includes(':') === (family === 'ipv6'));
    const [first = '', second = first] = to.kind === 'host' ? [ofHost] : own;
    const targets: Target[] = [{ to, family, kind: 'private', address: first, port: privatePort }];
    if (to.port === undefined) return targets;
    if (to.kind === 'skein' && !to.isPublished && family === 'ipv4')
      targets.push({ to, family, kind: 'second', address: second, port: privatePort });
    const kind = to.isPublished ? 'published' : 'mapped';
    return [...targets, { to, family, kind, address: ofHost, port: to.port }];
  });
}
