// Tells the history which containers the agent has started by itself.

import { reportStartContract } from '@skein/contracts';
import type { Needs } from '../../needs';

export type StartReportsOptions = Needs<'hostId' | 'endpoints' | 'logger'>;

export class StartReports {
  /** The names of the started containers that the history lacks. */
  readonly #unreported = new Set<string>();

  constructor(private readonly options: StartReportsOptions) {}

  started(container: string): void {
    this.options.logger.info({ container }, 'started a container that had waited for the cluster');
    this.#unreported.add(container);
    this.send();
  }

  /** Keeps the reports while no manager answers. */
  send(): void {
    const { hostId: host, endpoints } = this.options;
    if (!endpoints.cluster.hasManager) return;
    for (const name of this.#unreported) {
      this.#unreported.delete(name);
      endpoints.side.messenger
        .request(reportStartContract, { host, name })
        .catch(() => this.#unreported.add(name));
    }
  }
}
