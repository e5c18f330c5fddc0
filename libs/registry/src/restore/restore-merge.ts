// After a restore, the store lacks the containers that started since the backup. This asks every host for its endpoints and for the
// addresses of its services, and commits them.
//
// Invariant (P1): until all hosts have answered or were removed, nothing is attached, since any free address may be in use.
// Invariant (P4): until then no host is sent its share, which would unplug those containers. So the reports do not change, and the next
// active registry can start again.

import { sendInBatches } from '@skein/address-service';
import {
  keys,
  maxBatch,
  SkeinError,
  vouchedRecordSchema,
  type AgentFault,
  type EndpointRecord,
} from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { Deadline, type RequestContext } from '@skein/messaging';
import { readAll } from '@skein/store-client';
import { atMost, elapsed } from '@skein/basics';
import { fault } from '@skein/problems';
import { hasServiceAddresses } from '@skein/share';
import { isRefusal, waitOf } from '../endpoints/attachments';
import { generatedName } from '../endpoints/described-record';
import type { HostRemoval } from '../hosts/host-removal';
import type { Needs } from '../needs';
import { batchesOf, type SendCommand } from '../network-commands';
import type { HostEntry } from '../state/entries';
import { keptRecord } from '../hosts/kept-endpoints';
import type { ServiceMoves } from '../placement/service-moves';
import type { EncryptionStages } from '../tunnel/encryption-stages';
import type { HostKeys } from '../tunnel/host-keys';
import { believedReports } from './believed-reports';
import { askHost } from './host-reports';
import { planMerge, type HostReport, type ReportedEndpoint } from './merge-plan';
import { planServices, type PlannedService } from './service-plan';

export interface RestoreMergeOptions extends Needs<
  'store' | 'view' | 'messenger' | 'send' | 'fence' | 'time' | 'logger'
> {
  readonly hostKeys: HostKeys;
  readonly stages: EncryptionStages;
  readonly moves: Pick<ServiceMoves, 'adopt'>;
  readonly removal: Pick<HostRemoval, 'removeAgain'>;
  /** Ends the activation. */
  readonly onReplaced: ((reason: string) => void) | undefined;
}

const retryMs = 300;
const catchUpMs = 2_000;
/** A host with a fenced network is removed only when its lease has expired. */
const removalMs = 30_000;
/** How long an attach waits for the merge. */
const attachWaitMs = 2_000;
const maxNamedHosts = 10;
/** Fits into one transaction of an external etcd. */
const batchSize = 16;

export class RestoreMerge {
  readonly #reports = new Map<string, HostReport>();
  /** Undefined if no merge is running. */
  #merging: Promise<void> | undefined;
  /** Undefined while this is stopped. */
  #unsubscribe: (() => void) | undefined;

  constructor(private readonly options: RestoreMergeOptions) {}

  start(): void {
    const { view } = this.options;
    const mergeIfDue = (): void => {
      if (!view.isRestored) return;
      this.#merging ??= this.#merge().finally(() => (this.#merging = undefined));
    };
    this.#unsubscribe = view.onChange(mergeIfDue);
    mergeIfDue();
  }

  stop(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
  }

  /** Waits briefly for a running merge. Throws `unavailable` if it has not ended. */
  async demandMerged(context: RequestContext): Promise<void> {
    const { view, time } = this.options;
    if (this.#merging !== undefined) {
      await atMost(time, waitOf({ waitMs: attachWaitMs }, context), this.#merging);
    }
    if (!view.isRestored) return;
    const names = this.#awaited().map(({ name }) => name);
    const hosts = names.slice(0, maxNamedHosts).join(', ');
    const message =
      names.length === 0
        ? 'The store was restored, and the endpoints of the hosts are being added: try again'
        : `The store was restored, and not all hosts have reported their endpoints (${hosts}): start their agents, or run 'skein host remove HOST' for each that is lost for good`;
    throw new SkeinError('unavailable', message, { facts: { hosts } });
  }

  faultsOf({ id, name, bootId }: HostEntry): AgentFault[] {
    if (!this.options.view.isRestored || this.#reports.get(id)?.bootId === bootId) return [];
    return [fault('report_missing', { name }, {})];
  }

  async #merge(): Promise<void> {
    const { view, time, logger } = this.options;
    logger.warn({}, 'the store was restored: asking all hosts for their endpoints');
    while (view.isRestored && this.#unsubscribe !== undefined) {
      await this.#tryMerge().catch((thrown: unknown) => {
        logger.failed('add the endpoints of the hosts', { error: String(thrown) });
      });
      if (view.isRestored) await elapsed(time, retryMs);
    }
    this.#reports.clear();
  }

  /** Changes nothing while a report is missing. */
  async #tryMerge(): Promise<void> {
    const { store, view, messenger, fence, onReplaced, time, logger } = this.options;
    const within = (ms: number): Deadline => Deadline.after(ms, () => time.monotonicMs());
    // After a quick restore, the lease of the activation still exists, so nothing else shows that its key is gone.
    if (!(await store.txn({ compare: [fence()] })).succeeded) {
      return onReplaced?.('the store was restored');
    }
    const context = () => ({
      requestId: 'restore',
      subject: 'restore',
      deadline: within(removalMs),
    });
    await this.options.removal.removeAgain(context());
    await Promise.allSettled(
      this.#awaited().map(async ({ id }) => this.#reports.set(id, await askHost(messenger, id))),
    );
    if (this.#awaited().length > 0) return;
    // An earlier attempt may have ended the merge, and hosts may have attached since.
    if ((await store.get(keys.restored)) === undefined) return;
    await view.refresh(keys.allEndpoints, within(catchUpMs));
    await view.refresh(keys.allServices, within(catchUpMs));
    const reports = await this.#believedReports();
    const stored = view.state.services().flatMap(({ record }) => record ?? []);
    const { trimmed, moved } = planServices(stored, reports);
    const endpoints = [...view.state.endpoints()];
    const { ended, missing, narrowed, widened } = planMerge(endpoints, reports, moved);
    // First, because running containers may have their addresses and names.
    for (const [networkId, batch] of batchesOf(ended, batchSize)) {
      const endpointIds = batch.map(({ id }) => id);
      await this.#send(networkId, { kind: 'detach', endpointIds, isSilent: true });
    }
    await this.#releaseUnplugged(new Set(missing.map(({ id }) => id)));
    for (const [id, allowed] of narrowed) await this.#narrow(id, allowed);
    await this.#restoreServices(trimmed);
    const reported = [...reports.values()].flatMap((report) => report.endpoints ?? []);
    for (const endpoint of reported) await this.#freeMac(endpoint);
    // A host also reports its stopped containers. It tells the store to keep those that are attached here.
    const unknown = missing.filter(({ id }) => view.state.kept(id) === undefined);
    for (const [networkId, batch] of batchesOf(unknown, batchSize))
      await this.#keep(networkId, batch);
    await this.#restoreServices(moved);
    if (widened.size > 0) await view.refresh(keys.allEndpoints, within(catchUpMs));
    for (const [id, added] of widened) await this.#widen(id, added);
    await this.options.moves.adopt(reported, context());
    await this.#restoreTunnels();
    // Invariant (P1): a host that has rebooted meanwhile has not got its addresses, so it reports
    // again.
    if (this.#awaited().length > 0) return;
    const { succeeded, revision } = await store.txn({
      compare: [fence()],
      success: [
        { type: 'delete', key: keys.restored },
        { type: 'delete', key: keys.allVouched, prefix: true },
      ],
    });
    if (!succeeded) return;
    const counts = { ended: ended.length, missing: missing.length, services: moved.length };
    logger.info(counts, 'the store has the endpoints of all hosts');
    await view.reached(revision, catchUpMs);
  }

  async #believedReports(): Promise<ReadonlyMap<string, HostReport>> {
    const { store, view, logger } = this.options;
    const { kvs } = await readAll(store, { prefix: keys.allVouched });
    const vouched = kvs.map(
      ({ key, value }) =>
        [key.slice(keys.allVouched.length), vouchedRecordSchema.parse(JSON.parse(value))] as const,
    );
    const { believed, refusals } = believedReports(this.#reports, view.state, new Map(vouched));
    for (const refusal of refusals)
      logger.error({ ...refusal }, 'a host has reported what it is not known to have been given');
    return believed;
  }

  /** Hosts without a report of their registered boot. */
  #awaited(): HostEntry[] {
    const hosts = this.options.view.state.hosts();
    return hosts.filter(({ id, bootId }) => this.#reports.get(id)?.bootId !== bootId);
  }

  async #narrow(endpointId: string, allowedAddresses: string[]): Promise<void> {
    const known = this.options.view.state.endpoint(endpointId);
    if (known === undefined) return;
    const { revision: ifRevision, allowedAddresses: _, ...rest } = known;
    const record = allowedAddresses.length === 0 ? rest : { ...rest, allowedAddresses };
    // Its host has closed the filter already. The record changes last, so that another attempt still finds the difference.
    await this.#send(known.networkId, { kind: 'update', record, ifRevision, isProgrammed: true });
    await this.#send(known.networkId, { kind: 'update', record, ifRevision });
  }

  /** One by one, so that a refused address costs the endpoint no other. The next share closes the host's filter for it. */
  async #widen(endpointId: string, added: readonly string[]): Promise<void> {
    const known = this.options.view.state.endpoint(endpointId);
    if (known === undefined) return;
    const { revision, allowedAddresses = [], ...rest } = known;
    let [ifRevision, allowed] = [revision, allowedAddresses];
    for (const address of added) {
      const record = { ...rest, allowedAddresses: [...new Set([...allowed, address])].sort() };
      try {
        ifRevision = await this.#send(known.networkId, { kind: 'update', record, ifRevision });
        allowed = record.allowedAddresses;
      } catch (thrown) {
        const { code, message: reason } = SkeinError.from(thrown);
        if (!isRefusal(thrown) || code === 'precondition_failed') throw thrown;
        const facts = { endpoint: known.name, address, code, reason };
        this.options.logger.error(facts, 'an allowed address of an endpoint cannot be kept');
      }
    }
  }

  /** The backup may have older keys, and networks that were clear then. */
  async #restoreTunnels(): Promise<void> {
    const tunnels = [...this.#reports].flatMap(([id, { tunnel }]) =>
      tunnel !== undefined && tunnel.keys.length > 0 ? [[id, tunnel] as const] : [],
    );
    await this.options.stages.restore(tunnels.flatMap(([, { encrypted }]) => encrypted));
    await this.options.hostKeys.restore(new Map(tunnels));
  }

  async #restoreServices(services: readonly PlannedService[]): Promise<void> {
    for (const [networkId, batch] of batchesOf(services, maxBatch)) {
      if (!hasServiceAddresses(this.options.view.state.network(networkId) ?? {})) continue;
      const wanted = batch.map(({ name, addresses }) => ({ name, addresses }));
      const command = { kind: 'restoreServices', services: wanted, cause: this.#cause() } as const;
      await sendInBatches(command, (batch) => this.options.send(networkId, batch));
    }
  }

  /** Frees the addresses of endpoints that were being detached at the time of the backup, unless a host still has them. */
  async #releaseUnplugged(plugged: ReadonlySet<string>): Promise<void> {
    const unplugged = [...this.options.view.detachments.values()].filter(
      ({ endpointId, host }) =>
        !plugged.has(endpointId) && this.#reports.get(host ?? '')?.endpoints !== undefined,
    );
    for (const [networkId, batch] of batchesOf(unplugged, batchSize)) {
      const endpointIds = batch.map(({ endpointId }) => endpointId);
      await this.#send(networkId, { kind: 'release', endpointIds });
    }
  }

  /**
   * Invariant (P14): a fixed MAC passes to the running container that has it now. Its host reports
   * the stopped one that had it in the backup with another MAC.
   */
  async #freeMac({ id, host, mac, unready }: ReportedEndpoint): Promise<void> {
    const { state } = this.options.view;
    const stored = state.endpoint(id) ?? state.kept(id);
    const bootId = this.#reports.get(host)?.bootId;
    if (unready !== 'stopped' || stored?.host !== host || stored.mac === mac || !bootId) return;
    const record = { ...keptRecord(stored), keptAs: stored.keptAs, mac };
    const command = {
      kind: 'use',
      record,
      bootId,
      isKept: true,
      ifRevision: stored.revision,
    } as const;
    await this.#send(stored.networkId, command);
  }

  /** A batch is refused as a whole, so its endpoints are then tried alone. The host reports one that can't be kept as a fault. */
  async #keep(networkId: string, batch: readonly Kept[]): Promise<void> {
    try {
      await this.#attach(networkId, batch);
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      if (!isRefusal(thrown) || code === 'precondition_failed') throw thrown;
      if (batch.length > 1 && code !== 'network_not_found') {
        for (const endpoint of batch) await this.#keep(networkId, [endpoint]);
      } else if (code === 'endpoint_name_taken' && batch[0]?.shared === undefined) {
        await this.#keep(networkId, batch.map(sharing));
      } else {
        const facts = { endpoints: batch.map(({ name }) => name), code, reason: message };
        this.options.logger.error(facts, 'endpoints of a host cannot be kept');
      }
    }
  }

  async #attach(networkId: string, batch: readonly Kept[]): Promise<void> {
    const { view } = this.options;
    const hosts = new Map<string, HostEntry>();
    const endpoints = batch.flatMap((endpoint) => {
      const { addresses, mac, allowedAddresses: _, ...record } = endpoint;
      const host = view.state.host(record.host);
      // The host was removed or has rebooted since its report.
      if (host === undefined || host.bootId !== this.#reports.get(host.id)?.bootId) return [];
      hosts.set(host.id, host);
      // The report lacks the labels. The host outbids a stamp of another writer with the whole use.
      const use = record.use && { ...record.use, writer: 'restore' };
      return {
        endpointId: record.id,
        host: host.id,
        bootId: record.device ? undefined : host.bootId,
        mac,
        addresses: addresses.map(withoutPrefix),
        families: [...new Set(addresses.map((text) => (text.includes(':') ? 'ipv6' : 'ipv4')))],
        record: {
          ...record,
          use,
          labels: (record.device && record.labels) || {},
          created: (record.device && record.created) || this.#cause(),
        },
      };
    });
    if (endpoints.length === 0) return;
    const conditions = [...hosts].map(([id, { revision }]) => ({ key: keys.host(id), revision }));
    const network = view.state.network(networkId);
    if (network) conditions.push({ key: keys.network(networkId), revision: network.revision });
    await this.#send(networkId, { kind: 'attach', endpoints, conditions });
  }

  /** Returns the revision of the commit. */
  async #send(
    networkId: string,
    command: WithoutCause<Parameters<SendCommand>[1]>,
  ): Promise<number> {
    return (await this.options.send(networkId, { ...command, cause: this.#cause() })).revision;
  }

  #cause(): { request: string; at: number } {
    return { request: 'restore', at: this.options.time.wallMs() };
  }
}

type WithoutCause<Command> = Command extends unknown ? Omit<Command, 'cause'> : never;

type Kept = ReportedEndpoint & Pick<EndpointRecord, 'shared'>;

/** Shares all its names. `NameHandover` then gives it those that no other endpoint holds. */
function sharing({ name, aliases, ...endpoint }: Kept): Kept {
  const generated = generatedName({ ...endpoint, name });
  // A name that the endpoint both holds and shares would become a service.
  const shared = generated === name ? { aliases } : { name, aliases };
  return { ...endpoint, name: generated, aliases: [], shared };
}
