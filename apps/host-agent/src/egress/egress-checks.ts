// Finds out which egress hosts this host can use. A check takes the path of the containers'
// traffic, and the egress host's kernel answers it. So it needs no manager and no agent there, and
// fails on a host that has rebooted, or that lacks the route's source address.

import { every } from '@skein/basics';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { egressChecksOf, egressChoice, emptyEgressView } from '@skein/dataplane';
import { plannedRoutes, routeTaken } from '@skein/dataplane';
import type { EgressCheck, EgressState, EgressView, OverlaySettings } from '@skein/dataplane';
import { report, type Report } from '@skein/problems';
import { hasEgress } from '@skein/share';
import type { HostState } from '@skein/agent';

/** `closing`: the host is shutting down. `untried`: this host could not send the check. */
export type CheckAnswer = 'ready' | 'closing' | 'silent' | 'untried';

export interface EgressChecksOptions extends Pick<HostState, 'share' | 'time' | 'logger'> {
  readonly settings: OverlaySettings;
  /** Whether this host has endpoints in the network. */
  readonly hasJoined: (networkId: string) => boolean;
  /** Never rejects. */
  readonly ask: (check: EgressCheck, timeoutMs: number) => Promise<CheckAnswer>;
  readonly ownAddresses: () => readonly string[];
  readonly onChange: () => void;
}

const checkEveryMs = 1_000;
const answerMs = 800;
/** New connections avoid a host after one silence, but open ones move only after this many. */
const silencesUntilLost = 3;

export class EgressChecks {
  /** The same object until something changes. */
  view: EgressView = emptyEgressView;
  #states = new Map<string, EgressState>();
  #ownAddresses: readonly string[] = [];
  /** By key: how many checks in a row have had no answer. */
  readonly #silences = new Map<string, number>();
  #checks: readonly EgressCheck[] = [];
  #cancel: (() => void) | undefined;

  constructor(private readonly options: EgressChecksOptions) {}

  /** Call with each whole share, before it is programmed. */
  follow(): void {
    const { settings, share, time } = this.options;
    const { hosts } = share();
    this.#checks = this.#networks().flatMap((network) => egressChecksOf(network, hosts, settings));
    const keys = new Set(this.#checks.map(({ key }) => key));
    for (const known of [this.#states, this.#silences])
      for (const key of known.keys()) if (!keys.has(key)) known.delete(key);
    this.#readOwnAddresses();
    this.#update();
    if (keys.size === 0) this.stop();
    else this.#cancel ??= every(time, checkEveryMs, () => this.#round());
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  /** Returns the route that a new connection of the endpoint takes, and its host. */
  routeOf({ networkId, selectors }: ShareEndpoint, server: string) {
    const network = this.#networks().find(({ id }) => id === networkId);
    const route = network && routeTaken(network, this.#ownAddresses, { server, selectors });
    if (network === undefined || route === undefined) return undefined;
    return { prefix: route.prefix, host: egressChoice(network, route, this.#states).chosen };
  }

  problems(): Report[] {
    const { self } = this.options.settings;
    return this.#networks().flatMap((network) =>
      plannedRoutes(network).flatMap((route) => {
        const { prefix, hosts, source } = route;
        const { chosen, kept } = egressChoice(network, route, this.#states);
        // The registry tells why a route has no host.
        if (hosts.length === 0) return [];
        const having = source === undefined ? '' : ` with the address ${source}`;
        if (chosen === undefined) {
          const hasSource = hosts.includes(self) && this.#ownAddresses.includes(source ?? '');
          const id = hasSource ? 'egress_refused.ownSource' : 'egress_refused.unreached';
          const values = { host: self, prefix, having, hosts: hosts.join(', ') };
          return report(id, values, { network: network.name });
        }
        // Usually only one host has the source address.
        const lost = source === undefined ? hosts.filter((host) => !kept.includes(host)) : [];
        if (lost.length === 0) return [];
        const values = { host: self, lost: lost.join(', '), chosen, prefix };
        return report('egress_host_unreachable', values, { network: network.name });
      }),
    );
  }

  #networks(): ShareNetwork[] {
    const { share, hasJoined } = this.options;
    return share().networks.filter((network) => hasEgress(network) && hasJoined(network.id));
  }

  #round(): void {
    const { ask, onChange } = this.options;
    this.#readOwnAddresses();
    if (this.#update()) onChange();
    for (const check of this.#checks) {
      void ask(check, answerMs).then((answer) => {
        if (answer === 'untried' || !this.#checks.some(({ key }) => key === check.key)) return;
        this.#note(check, answer);
        if (this.#update()) onChange();
      });
    }
  }

  #note({ key, host, to }: EgressCheck, answer: CheckAnswer): void {
    const silences = answer === 'silent' ? (this.#silences.get(key) ?? 0) + 1 : 0;
    const unready = silences < silencesUntilLost ? 'doubt' : 'lost';
    const state = answer === 'ready' ? 'ready' : unready;
    this.#silences.set(key, silences);
    if (state === (this.#states.get(key) ?? 'ready')) return;
    this.#states = new Map(this.#states).set(key, state);
    this.options.logger.info({ host, address: to, state }, 'an egress host has another state');
  }

  #readOwnAddresses(): void {
    const found = this.#networks().length === 0 ? [] : this.options.ownAddresses();
    if (found.join() !== this.#ownAddresses.join()) this.#ownAddresses = found;
  }

  /** Returns whether the view has changed. */
  #update(): boolean {
    const { states, ownAddresses } = this.view;
    if (states === this.#states && ownAddresses === this.#ownAddresses) return false;
    this.view = { states: this.#states, ownAddresses: this.#ownAddresses };
    return true;
  }
}
