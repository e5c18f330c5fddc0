// Keeps the records of services in line with their networks and backends. It finds what is due in the view, and the network's actor decides
// again and writes. So it also finishes what a failed process or an earlier release has left.

import { addressesOfEachService, sendInParts, unlessRestored } from '@skein/address-service';
import { every, type Time } from '@skein/basics';
import { maxBatch } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import type { SendCommand } from '../network-commands';
import type { KnownService } from '../state/entries';
import type { FreshView } from '../state/fresh-view';

export interface ServiceUpkeepOptions {
  readonly view: FreshView;
  readonly send: SendCommand;
  /** How long an implied service keeps its addresses without backends. */
  readonly keepMs: number;
  readonly time: Time;
  readonly logger: Logger;
}

export const defaultKeepMs = 24 * 3_600_000;
const intervalMs = 2_000;
/** A new registry deletes nothing during this part of `keepMs`: after a long power cut, the containers are still starting. */
const gracePart = 0.01;

export class ServiceUpkeep {
  readonly #options: ServiceUpkeepOptions;
  readonly #startedMs: number;
  #cancel: (() => void) | undefined;
  #isRunning = false;
  /** Nothing was due at this revision, and nothing expires before this time. */
  #settled = { revision: -1, idleSince: Infinity };

  constructor(options: ServiceUpkeepOptions) {
    this.#options = options;
    this.#startedMs = options.time.monotonicMs();
  }

  start(): void {
    this.#cancel = every(this.#options.time, intervalMs, () => void this.settleDue());
  }

  stop(): void {
    this.#cancel?.();
  }

  /** Never rejects. */
  async settleDue(): Promise<void> {
    const { view, keepMs, time, logger } = this.#options;
    const isNew = time.monotonicMs() - this.#startedMs < keepMs * gracePart;
    const idleBefore = isNew ? 0 : time.wallMs() - keepMs;
    const { revision, idleSince } = this.#settled;
    if (this.#isRunning || view.isRestored) return;
    if (view.revision === revision && idleSince > idleBefore) return;
    this.#isRunning = true;
    const settled = (this.#settled = { revision: view.revision, idleSince: Infinity });
    for (const network of view.state.networks()) {
      const due: string[] = [];
      const families = addressesOfEachService(network);
      for (const service of view.state.servicesOf(network.id).values()) {
        const since = service.record?.idleSince ?? Infinity;
        settled.idleSince = Math.min(settled.idleSince, since);
        if (since <= idleBefore || this.#differs(service, families)) due.push(service.name);
      }
      await this.#settle(network.id, due, idleBefore).catch((thrown: unknown) => {
        settled.revision = -1;
        const facts = { network: network.name, error: String(thrown) };
        logger.warn(facts, 'failed to update the addresses of services: trying again');
      });
    }
    this.#isRunning = false;
  }

  #differs({ networkId, name, record, members }: KnownService, families: number): boolean {
    if (record === undefined) return families > 0 && members.size > 0;
    if ((record.addresses?.length ?? 0) !== families) return true;
    if (record.isImplied !== true) return false;
    const isIdle = members.size === 0 && !this.#options.view.endpointNamed(networkId, name);
    return families === 0 || isIdle !== (record.idleSince !== undefined);
  }

  async #settle(networkId: string, due: readonly string[], idleBefore: number): Promise<void> {
    const { send, time } = this.#options;
    for (let start = 0; start < due.length; start += maxBatch) {
      const names = due.slice(start, start + maxBatch);
      const cause = { request: 'service-upkeep', at: time.wallMs() };
      const command = { names, idleBefore, cause, conditions: [unlessRestored] };
      await sendInParts({ kind: 'settleServices', ...command }, (part) => send(networkId, part));
    }
  }
}
