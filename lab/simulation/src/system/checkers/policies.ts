// P10: no connection that the committed rules forbid is accepted once the change has been answered. Reads the verdicts from the elements
// in the kernels of both ends, and compares them with a model that shares no code with the product.

import { markText } from '@skein/kernel';
import type { PolicyRule, Selector } from '@skein/share';
import { policyTable } from '@skein/dataplane';
import { bare, type CommittedHistory, type EndpointEntry } from '../committed';
import type { SimulatedKernel } from '../kernel';
import { pluggedOn, type KernelPlace, type Plugged } from '../reach';
import type { SystemViolations } from '../rules';

/** TCP ports that the rules name, and one that they don't. */
export const ruledPorts = [80, 5_432, 8_001];
const triedPorts = [...ruledPorts, 9];

type Selected = Pick<EndpointEntry, 'id' | 'networkId' | 'service' | 'labels'>;

interface Version {
  readonly since: number;
  /** Null: nothing is refused. */
  readonly rules: readonly PolicyRule[] | null;
}

interface Attempt {
  readonly from: Plugged & { readonly endpoint: Selected };
  readonly to: Attempt['from'];
  readonly port: number;
}

export class Policies {
  /** Attempts that had to be refused, and were. */
  refused = 0;
  private readonly versions = new Map<string, Version[]>();
  /** By host and network: the latest answered revision that the host is bound to. */
  private readonly bounds = new Map<string, Map<string, number>>();

  constructor(
    private readonly violations: SystemViolations,
    private readonly committed: CommittedHistory,
    private readonly hosts: ReadonlyMap<string, KernelPlace>,
    /** Whether the kernel may still have a manual change. */
    private readonly isHarmed: (hostId: string) => boolean,
    /** What runs behind an interface. Default: what the store says. */
    private readonly containerAt?: (plugged: Plugged) => Selected | undefined,
  ) {}

  took({ revision }: { readonly revision: number }): void {
    const { state } = this.committed;
    for (const { id, policy } of state.networks()) {
      const rules = policy === 'deny' ? (state.policyOf(id)?.rules ?? noRules) : null;
      const all = this.versions.get(id) ?? [];
      if (all.at(-1)?.rules !== rules) this.versions.set(id, [...all, { since: revision, rules }]);
    }
  }

  /** Whether the network has ever denied, and this kernel lacks a chain that enforces that. */
  isUnenforced({ kernel }: KernelPlace, netns: string, networkId: string): boolean {
    const hasDenied = this.versions.get(networkId)?.some(({ rules }) => rules !== null) === true;
    const chains = [
      `${policyTable} sk-check`,
      `${policyTable} sk-passed`,
      'bridge skein-policy forward',
    ];
    return hasDenied && chains.some((name) => kernel.get(netns, 'chain', name) === undefined);
  }

  answered(
    networkId: string,
    { revision, behind }: { revision: number; behind: readonly string[] },
  ): void {
    for (const id of this.hosts.keys()) {
      if (behind.includes(id) || this.isHarmed(id)) continue;
      const own = this.bounds.get(id) ?? new Map<string, number>();
      this.bounds.set(id, own.set(networkId, Math.max(revision, own.get(networkId) ?? 0)));
    }
    this.look();
  }

  harmed(hostId: string): void {
    this.bounds.delete(hostId);
  }

  look(): void {
    for (const attempt of this.attempts()) {
      const { networkId } = attempt.from.endpoint;
      const ends = [attempt.from, attempt.to];
      const bound = Math.max(...ends.map(({ host }) => this.bounds.get(host)?.get(networkId) ?? 0));
      const all = this.versions.get(networkId) ?? [];
      const possible = all.slice(
        Math.max(
          0,
          all.findLastIndex(({ since }) => since <= bound),
        ),
      );
      if (bound === 0 || possible.some(({ rules }) => isAllowed(rules, attempt))) continue;
      if (!this.isAccepted(attempt)) this.refused += 1;
      else
        this.violations.report(
          'P10',
          `${textOf(attempt)} is accepted after revision ${bound} was answered`,
        );
    }
  }

  /** After faults have stopped, the kernels also accept all that the rules allow. */
  differences(): string[] {
    return this.attempts().flatMap((attempt) => {
      const rules = this.versions.get(attempt.from.endpoint.networkId)?.at(-1)?.rules ?? null;
      const isWanted = isAllowed(rules, attempt);
      if (isWanted === this.isAccepted(attempt)) return [];
      return `${textOf(attempt)} is ${isWanted ? 'refused' : 'accepted'}`;
    });
  }

  private attempts(): Attempt[] {
    const bySandbox = new Map(
      [...this.committed.state.endpoints()].map((each) => [
        `${each.host} ${each.sandbox?.netns} ${each.mac}`,
        each,
      ]),
    );
    const live = [...this.hosts.values()].flatMap(pluggedOn).flatMap((plugged) => {
      const endpoint = this.containerAt
        ? this.containerAt(plugged)
        : bySandbox.get(`${plugged.host} ${plugged.sandbox} ${plugged.mac}`);
      return endpoint === undefined ? [] : { ...plugged, endpoint };
    });
    return live.flatMap((from) =>
      live
        .filter((to) => to !== from && to.netns === from.netns && addressesOf(from, to).length > 0)
        .flatMap((to) => triedPorts.map((port) => ({ from, to, port }))),
    );
  }

  private isAccepted({ from, to, port }: Attempt): boolean {
    return addressesOf(from, to).some((pair) =>
      [from, to].every(({ host, netns }) =>
        accepts(this.hosts.get(host)!.kernel, netns, pair, port),
      ),
    );
  }
}

const noRules: readonly PolicyRule[] = [];

function textOf({ from, to, port }: Attempt): string {
  return `${from.endpoint.id} on ${from.host} to ${to.endpoint.id} on ${to.host}, port ${port},`;
}

function isAllowed(rules: Version['rules'], { from, to, port }: Attempt): boolean {
  const selects = (selector: Selector, { service, labels }: Selected): boolean =>
    'any' in selector ||
    ('service' in selector && selector.service === service) ||
    ('labels' in selector && selector.labels?.['tier'] === (labels['tier'] ?? null));
  const hasPort = ({ ports }: PolicyRule): boolean =>
    ports?.some(({ from: first = 0, to: last = first }) => first <= port && port <= last) ?? true;
  return (
    rules?.some(
      (rule) => selects(rule.from, from.endpoint) && selects(rule.to, to.endpoint) && hasPort(rule),
    ) ?? true
  );
}

type AddressPair = readonly [client: string, server: string];

function addressesOf(from: Plugged, to: Plugged): AddressPair[] {
  return from.addresses.flatMap((client) =>
    to.addresses
      .filter((server) => server.includes(':') === client.includes(':'))
      .map((server): AddressPair => [bare(client), bare(server)]),
  );
}

/** Walks the maps as the chains of policy-lookup.ts do, for TCP. */
function accepts(
  kernel: SimulatedKernel,
  netns: string,
  [client, server]: AddressPair,
  port: number,
): boolean {
  if (kernel.get(netns, 'chain', `${policyTable} sk-count-denied`) === undefined) return true;
  const element = (text: string) => kernel.get(netns, 'element', `${policyTable} sk-${text}`);
  const listOf = (side: string, address: string, at = markText(0)): string[] => {
    const next = element(`${side}-ipv${address.includes(':') ? 6 : 4} ${address} . ${at}`)?.value;
    return next === undefined ? [] : [next, ...listOf(side, address, next)];
  };
  const pairs = listOf('clients', client).flatMap((one) =>
    listOf('servers', server).map((other) => `${one} . ${other}`),
  );
  const entries = (pair: string): string[] => [
    `everything ${pair}`,
    ...[1, 16, 256, 4_096].map((size) => `ports-${size} ${pair} . 6 . ${port - (port % size)}`),
  ];
  return pairs.some((pair) => element(`pairs ${pair}`) && entries(pair).some(element));
}
