// The networks that this host may attach to. The list is fetched from the registry when that
// reports a change, and when a call names an unknown network.

import type { AgentEvent, ClusterSide, Part } from '@skein/agent';
import { enrolmentContract, readLongList, type EnrolledNetwork } from '@skein/contracts';
import type { Needs } from '../../needs';
import type { KnownNetwork } from './declarations';

export interface EnrolmentOptions extends Needs<'hostId' | 'logger'> {
  readonly cluster: Pick<ClusterSide, 'messenger' | 'share'>;
}

const askTimeoutMs = 3_000;

export class Enrolment implements Part {
  /** Null until the first answer. */
  networks: readonly EnrolledNetwork[] | null = null;
  /** A host without Docker and Podman never fetches the list. */
  isWanted = false;
  /** Identifies the list, so that the registry notices an outdated one. */
  #mark = '';
  readonly #listeners: (() => void)[] = [];
  #asking: Promise<void> | undefined;

  constructor(private readonly options: EnrolmentOptions) {}

  event({ kind }: AgentEvent): void {
    if (kind !== 'enrolmentChanged') return;
    this.refresh().catch((thrown: unknown) => {
      const facts = { fault: String(thrown) };
      this.options.logger.failed('fetch the networks that this host may attach to', facts);
    });
  }

  heartbeat(): { enrolment?: string } {
    return this.isWanted ? { enrolment: this.#mark } : {};
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Also finds the networks that this host has endpoints on, which may not be in the list. */
  find(reference: string): KnownNetwork | undefined {
    const fits = ({ id, name }: KnownNetwork): boolean =>
      id === reference || name === reference.toLowerCase();
    // The share learns of changed options first.
    return this.options.cluster.share().networks.find(fits) ?? this.networks?.find(fits);
  }

  /**
   * Fetches the list. Concurrent calls share a request. Rejects if the registry does not answer.
   */
  refresh(): Promise<void> {
    return (this.#asking ??= this.#ask().finally(() => (this.#asking = undefined)));
  }

  async #ask(): Promise<void> {
    const { hostId: host, cluster } = this.options;
    const reply = await readLongList('networks', (page) =>
      cluster.messenger.request(enrolmentContract, { host, ...page }, { timeoutMs: askTimeoutMs }),
    );
    this.networks = reply.networks;
    // That of the first page. If the list has changed since, the next heartbeat shows it.
    this.#mark = reply.mark;
    for (const listener of this.#listeners) listener();
  }
}
