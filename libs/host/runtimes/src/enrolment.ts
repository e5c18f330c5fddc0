// The networks that this host may attach to. The list is fetched from the registry when it reports a change, and when a call names an
// unknown network.

import { enrolmentContract, readLongList, type EnrolledNetwork } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import type { KnownNetwork } from './docker/plugin-core';
import type { Needs } from './needs';

export interface EnrolmentOptions extends Needs<'hostId' | 'logger'> {
  readonly messenger: Pick<Messenger, 'request'>;
  /** Networks that this host has endpoints on, which may not be in the list. */
  readonly joined?: () => readonly KnownNetwork[];
  readonly onChange?: () => void;
}

const askTimeoutMs = 3_000;

export class Enrolment {
  /** Null until the first answer. */
  networks: readonly EnrolledNetwork[] | null = null;
  /** Identifies the list. Sent with heartbeats, so that the registry notices an outdated one. */
  mark = '';
  #asking: Promise<void> | undefined;

  constructor(private readonly options: EnrolmentOptions) {}

  find(reference: string): KnownNetwork | undefined {
    const fits = ({ id, name }: KnownNetwork): boolean =>
      id === reference || name === reference.toLowerCase();
    // The share learns of changed options first.
    return this.options.joined?.().find(fits) ?? this.networks?.find(fits);
  }

  /** Fetches the list. Concurrent calls share a request. Rejects if the registry does not answer. */
  refresh(): Promise<void> {
    return (this.#asking ??= this.#ask().finally(() => (this.#asking = undefined)));
  }

  /** Like `refresh`, but does not wait, and logs errors. */
  follow(): void {
    this.refresh().catch((thrown: unknown) => {
      this.options.logger.failed('fetch the networks that this host may attach to', {
        fault: String(thrown),
      });
    });
  }

  async #ask(): Promise<void> {
    const { hostId: host, messenger, onChange } = this.options;
    const reply = await readLongList('networks', (part) =>
      messenger.request(enrolmentContract, { host, ...part }, { timeoutMs: askTimeoutMs }),
    );
    this.networks = reply.networks;
    // That of the first page. If the list has changed since, the next heartbeat shows it.
    this.mark = reply.mark;
    onChange?.();
  }
}
