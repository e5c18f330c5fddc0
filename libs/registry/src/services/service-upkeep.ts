// Keeps the records of services in line with their networks and backends. It finds what is due in the view, and the network's actor decides
// again and writes. So it also finishes what a failed process or an earlier release has left.

import { addressesOfEachService, sendInBatches, unlessRestored } from '@skein/address-service';
import { maxBatch, SkeinError } from '@skein/contracts';
import type { Needs } from '../needs';
import { batchesOf } from '../network-commands';
import type { KnownService } from '../state/entries';
import type { ServiceDurations } from './service-durations';
import { PeriodicTask } from '../periodic-task';

export interface ServiceUpkeepOptions extends Needs<'view' | 'send' | 'time' | 'logger'> {
  readonly durations: ServiceDurations;
  /** How long an implied service keeps its addresses without containers, stopped ones included. */
  readonly keepMs: number;
}

export const defaultKeepMs = 24 * 3_600_000;
const intervalMs = 2_000;
/** Of `keepMs`, for services that were idle before this registry became active. After a long power cut, containers are still starting. */
const graceFraction = 0.01;

interface Idle {
  readonly service: KnownService;
  /** On the wall clock. */
  readonly since: number;
  /** On the monotonic clock, so that a clock jump does not end the time early. */
  readonly keptUntilMs: number;
}

export class ServiceUpkeep extends PeriodicTask {
  /** The view's revision when no service differed, or none could be helped. */
  #settledRevision: number | undefined;
  /** By the service's id. Undefined before the first look. */
  #idle: Map<string, Idle> | undefined;

  constructor(private readonly options: ServiceUpkeepOptions) {
    super(options.time, intervalMs, () => this.settleDue());
  }

  /** Never rejects. */
  async settleDue(): Promise<void> {
    const { view, durations, keepMs, time } = this.options;
    if (view.isRestored) return;
    if (view.revision !== this.#settledRevision) {
      this.#settledRevision = view.revision;
      const services = view.state.services();
      this.#noteIdle(services);
      durations.note(services);
      await this.#settle(services.filter((service) => this.#differs(service)));
    }
    const [nowMs, idleBefore] = [time.monotonicMs(), time.wallMs() - keepMs];
    const expired = [...(this.#idle?.values() ?? [])]
      .filter(({ since, keptUntilMs }) => since <= idleBefore && keptUntilMs <= nowMs)
      .map(({ service }) => service);
    await this.#settle(expired, { idleBefore });
  }

  #noteIdle(services: readonly KnownService[]): void {
    const { keepMs, time } = this.options;
    const before = this.#idle;
    const keptUntilMs = time.monotonicMs() + keepMs * (before === undefined ? graceFraction : 1);
    this.#idle = new Map();
    for (const service of services) {
      const since = service.record?.idleSince;
      if (since === undefined || service.stoppedBackends().length > 0) continue;
      const known = before?.get(service.id);
      this.#idle.set(service.id, known?.since === since ? known : { service, since, keptUntilMs });
    }
  }

  #differs(service: KnownService): boolean {
    const { networkId, name, record, members } = service;
    const { view } = this.options;
    const network = view.state.network(networkId);
    if (network === undefined) return false;
    const families = service.needsAddresses(network.services) ? addressesOfEachService(network) : 0;
    if (record === undefined) return families > 0;
    if ((record.addresses?.length ?? 0) !== families) return true;
    if (network.services === 'auto' && families > 0 && !record.keepsAddress) return true;
    if (record.isImplied !== true) return false;
    const isIdle = members.size === 0 && !view.endpointNamed(networkId, name);
    const isNeeded = families > 0 || record.formerAddresses !== undefined;
    return !isNeeded || isIdle !== (record.idleSince !== undefined);
  }

  async #settle(services: readonly KnownService[], expiry?: { idleBefore: number }): Promise<void> {
    const { send, time, logger } = this.options;
    for (const [networkId, batch] of batchesOf(services, maxBatch)) {
      const names = batch.map(({ name }) => name);
      const cause = { request: 'service-upkeep', at: time.wallMs() };
      const command = { names, ...expiry, cause, conditions: [unlessRestored] };
      try {
        await sendInBatches({ kind: 'settleServices', ...command }, (batch) =>
          send(networkId, batch),
        );
      } catch (thrown) {
        if (SkeinError.from(thrown).code === 'network_not_found') continue;
        this.#settledRevision = undefined;
        const facts = { network: networkId, error: String(thrown) };
        logger.failed('update the addresses of services', facts);
      }
    }
  }
}
