// Finds the hosts of backends to which no frame of the overlay gets, although they run. A firewall
// that drops VXLAN does that. The hosts are asked only while somebody calls the edge check.

import type { Time } from '@skein/basics';

export interface SilentHostsOptions {
  readonly hostId: string;
  readonly time: Pick<Time, 'monotonicMs'>;
}

/** A caller that asks once a second must not miss every other round. */
const askEveryMs = 900;
/** A lost packet must not move the failover address. */
const silencesUntilSilent = 3;

export class SilentHosts {
  /** By host: how many questions in a row have had no answer. */
  readonly #silences = new Map<string, number>();
  #askedAtMs = -Infinity;

  /** `answers` asks the host's kernel inside a network, so it needs no agent. Never rejects. */
  constructor(
    private readonly answers: (host: string) => Promise<boolean>,
    private readonly options: SilentHostsOptions,
  ) {}

  /** Takes the hosts of each service, and returns at once what the earlier questions have shown. */
  among(ofServices: readonly (readonly string[])[]): Set<string> {
    const { hostId, time } = this.options;
    const hosts = new Set(ofServices.filter((ids) => !ids.includes(hostId)).flat());
    for (const host of this.#silences.keys()) if (!hosts.has(host)) this.#silences.delete(host);
    if (time.monotonicMs() - this.#askedAtMs >= askEveryMs) {
      this.#askedAtMs = time.monotonicMs();
      for (const host of hosts) void this.#ask(host);
    }
    const isSilent = (host: string) => (this.#silences.get(host) ?? 0) >= silencesUntilSilent;
    return new Set([...hosts].filter(isSilent));
  }

  async #ask(host: string): Promise<void> {
    const hasAnswered = await this.answers(host);
    this.#silences.set(host, hasAnswered ? 0 : (this.#silences.get(host) ?? 0) + 1);
  }
}
