// Finds the hosts of backends that this host cannot reach, so that its balancer and proxies avoid them. It needs no registry for that, which is slower,
// and never notices a broken path between two hosts.
//
// Gossip suspects a host, and the registry marks it as down, also if only its agent is away. Its containers then run on (P4). So a host is
// lost only while its kernel does not answer either. But a kernel also answers after a reboot, or on a new machine at the old address, with
// no container running. So a lost host returns only when its agent or one of its networks answers.

import { every, type Time } from '@skein/basics';
import type { Logger } from '@skein/messaging';
import type { OverlayService } from '@skein/dataplane';

export interface LostHostsOptions {
  /** The gossip addresses of the other hosts that are suspect, dead or down, by id. */
  readonly suspects: () => ReadonlyMap<string, string>;
  readonly services: () => readonly OverlayService[];
  /** Whether proxies are offered containers of this host. */
  readonly isListed?: ((host: string) => boolean) | undefined;
  /** Whether the kernel at this address accepts or refuses a connection. Never rejects. */
  readonly answers: (address: string) => Promise<boolean>;
  /** The same inside a network that it shares with this host. True if that cannot be tried. */
  readonly networkAnswers: (host: string) => Promise<boolean>;
  /** No manager would tell this host that the other has rebooted, which it may have done unnoticed. */
  readonly isAlone: () => boolean;
  readonly onChange: (lost: ReadonlySet<string>) => void;
  readonly time: Time;
  readonly logger: Logger;
}

const checkEveryMs = 1_000;

export class LostHosts {
  readonly #asked = new Set<string>();
  readonly #lost = new Set<string>();
  #cancel: (() => void) | undefined;

  constructor(private readonly options: LostHostsOptions) {}

  start(): void {
    this.#cancel = every(this.options.time, checkEveryMs, () => void this.check());
  }

  stop(): void {
    this.#cancel?.();
  }

  /** Also to be called when gossip begins to suspect a host. */
  async check(): Promise<void> {
    const { suspects, services, isListed, answers, networkAnswers, isAlone } = this.options;
    const addresses = suspects();
    const used = new Map([...addresses].filter(([host]) => isListed?.(host)));
    for (const { backends } of addresses.size === 0 ? [] : services()) {
      for (const { host, state } of backends) {
        const address = addresses.get(host);
        if (address !== undefined && state !== 'gone') used.set(host, address);
      }
    }
    for (const host of this.#lost) if (!used.has(host)) this.#note(host, false);
    const ask = async ([host, address]: [string, string]): Promise<void> => {
      if (this.#asked.has(host)) return;
      this.#asked.add(host);
      const mayHaveRebooted = this.#lost.has(host) || isAlone();
      const checks = [answers(address), ...(mayHaveRebooted ? [networkAnswers(host)] : [])];
      const isSilent = (await Promise.all(checks)).includes(false);
      this.#asked.delete(host);
      this.#note(host, isSilent && suspects().has(host));
    };
    await Promise.all([...used].map(ask));
  }

  #note(host: string, isLost: boolean): void {
    if (this.#lost.has(host) === isLost) return;
    const { logger, onChange } = this.options;
    if (isLost) {
      this.#lost.add(host);
      logger.warn({ host }, 'a host does not answer: avoiding its backends');
    } else this.#lost.delete(host);
    onChange(new Set(this.#lost));
  }
}
