// Takes the idle addresses of a network from a host that lacks a trusted label which the network
// demands. With them, the host could start a container there while no manager answers (P13). It is
// not asked, since it may be down or stolen: the other hosts stop accepting the addresses at once,
// and nobody else gets them until the host has confirmed that (P1).

import { unlessRestored } from '@skein/address-service';
import { Rounds } from '@skein/basics';
import { keys, maxBatch } from '@skein/contracts';
import { demandsTrust, isTrusted } from '@skein/share';
import { causeOf, type RequestContext } from '@skein/messaging';
import type { Needs } from '../needs';
import type { HostEntry, NetworkEntry } from '../state/entries';

export type UntrustedHostsOptions = Needs<'view' | 'feeds' | 'send' | 'time' | 'logger'>;

/** How long a change of labels waits for the hosts of a network. */
const confirmWithinMs = 2_000;

export class UntrustedHosts {
  readonly #rounds: Rounds;
  #stopFollowing: (() => void) | undefined;

  constructor(private readonly options: UntrustedHostsOptions) {
    this.#rounds = new Rounds(() => this.#round(), options);
  }

  /** Such a host also gets idle addresses when its containers stop, and by a restore. */
  start(): void {
    const { view } = this.options;
    let seen: number | undefined;
    let isDemanded = false;
    const follow = (): void => {
      if (seen !== view.networkChanges) isDemanded = view.state.networks().some(demandsTrust);
      seen = view.networkChanges;
      if (isDemanded) this.#rounds.wake();
    };
    this.#stopFollowing = view.onChange(follow);
    follow();
  }

  stop(): void {
    this.#stopFollowing?.();
    void this.#rounds.stop();
  }

  /** To be called when the host's labels have changed. Waits for the hosts of its networks. */
  async exclude(host: HostEntry, context: RequestContext): Promise<void> {
    const { view, feeds } = this.options;
    const { state } = view;
    if (view.isRestored) return;
    const excludeFrom = async (network: NetworkEntry): Promise<void> => {
      const revision = await this.#revoke(network, host, context);
      const waitMs = Math.min(confirmWithinMs, context.deadline.remainingMs() / 2);
      await feeds.programmed(network.id, () => state.hostsOf(network.id).ids(), revision, waitMs);
    };
    const networks = [...state.networksOf(host.id)].flatMap((id) => state.network(id) ?? []);
    await Promise.all(networks.filter((network) => !isTrusted(network, host)).map(excludeFrom));
  }

  /** Returns whether a host is left to do. */
  async #round(): Promise<boolean> {
    const { view, logger } = this.options;
    const { state } = view;
    let hasFailed = false;
    for (const network of view.isRestored ? [] : state.networks().filter(demandsTrust)) {
      const idle = state.hostsOf(network.id).ids(['stopped', 'spares']);
      for (const host of idle.flatMap((id) => state.host(id) ?? [])) {
        if (isTrusted(network, host)) continue;
        await this.#revoke(network, host).catch((thrown: unknown) => {
          hasFailed = true;
          const facts = { network: network.name, host: host.id, error: String(thrown) };
          logger.failed('take addresses from an untrusted host', facts);
        });
      }
    }
    return hasFailed;
  }

  /** Returns a revision at which the host has no idle address in the network. */
  async #revoke(network: NetworkEntry, host: HostEntry, context?: RequestContext): Promise<number> {
    const { view, send, time } = this.options;
    const kept = [...view.state.keptOf(network.id).values()];
    const ids = kept.flatMap((endpoint) => (endpoint.host === host.id ? endpoint.id : []));
    const conditions = [
      { key: keys.host(host.id), revision: host.revision },
      { key: keys.network(network.id), revision: network.revision },
      unlessRestored,
    ];
    const cause = causeOf(context ?? { requestId: 'untrusted-host' }, time);
    let { revision } = view;
    for (let start = 0; start < ids.length; start += maxBatch) {
      const endpointIds = ids.slice(start, start + maxBatch);
      const command = { kind: 'detach', endpointIds, isSilent: false, isFinal: true } as const;
      ({ revision } = await send(network.id, { ...command, conditions, cause }, context));
    }
    await view.reached(revision, confirmWithinMs);
    return revision;
  }
}
