// Commits what hosts of different sites need to reach each other: the relays, the paths that each
// host has measured, the sites that follow from them, and the public ports of hosts behind NAT.

import {
  featuresOf,
  SkeinError,
  type HostRecord,
  type ParsedRequestOf,
  type reportPathsContract,
  type setRelayContract,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import { pathToRelay, type RelayPath } from '@skein/share';
import type { Needs } from '../needs';
import type { HostEntry } from '../state/entries';
import type { HostRegistry } from './host-registry';
import { PortSightings } from './port-sightings';
import type { Heartbeat } from './roster';
import { betterSite } from './site-rule';

export interface HostSitesOptions extends Needs<'view' | 'time'> {
  readonly registry: Pick<HostRegistry, 'change'>;
  /** `isListed` is undefined until the list has been read. */
  readonly managers?: { isListed(hostId: string): boolean | undefined } | undefined;
}

export class HostSites {
  readonly #sightings = new PortSightings();
  /** Hosts whose records are being changed after a heartbeat. */
  readonly #writing = new Set<string>();
  /** By host: those that have answered it, and the addresses that each had then. */
  readonly #neighbors = new Map<string, ReadonlyMap<string, string>>();

  constructor(private readonly options: HostSitesOptions) {}

  setRelay(
    { host, isRelay }: ParsedRequestOf<typeof setRelayContract>,
    context: RequestContext,
  ): Promise<HostEntry> {
    return this.options.registry.change(host, context, (record) => {
      const kept = withoutRelay(record);
      if (!isRelay) return { ...kept, relayDefault: 'off' };
      const feature = 'encryption';
      if (featuresOf(kept).includes(feature)) return { ...kept, isRelay };
      const reason = kept.missingFeatures?.[feature];
      const message = `Host ${kept.name} lacks the feature ${feature}, which a relay needs: ${reason ?? 'install WireGuard'}`;
      const facts = { feature, hosts: [kept.id] };
      throw new SkeinError('feature_missing', message, { field: 'host', facts });
    });
  }

  async report(
    { host: id, addresses, relays, neighbors }: ParsedRequestOf<typeof reportPathsContract>,
    context: RequestContext,
  ): Promise<void> {
    const { registry, view } = this.options;
    this.#neighbors.set(id, new Map(neighbors.map((other) => [other, this.#pairText(id, other)])));
    await registry.change(id, context, (record) => ({
      ...this.#withDefaultRelay(record),
      paths: { addresses, relays: relays.map((path) => withShortestTrip(record, path)) },
    }));
    for (const host of [id, ...neighbors].flatMap((other) => view.state.host(other) ?? [])) {
      if (this.#betterSite(host) === undefined) continue;
      await registry.change(host.id, context, (record) => ({
        ...record,
        site: this.#betterSite(record) ?? record.site,
      }));
    }
  }

  heard({ host: by, opinions }: Heartbeat, context: RequestContext): void {
    const { view, time } = this.options;
    const sender = view.state.host(by);
    if (sender !== undefined && this.#withDefaultRelay(sender) !== sender)
      this.#change(by, context, (record) => this.#withDefaultRelay(record));
    for (const { host: id, publicPorts: seen } of opinions) {
      const host = seen === undefined || this.#writing.has(id) ? undefined : view.state.host(id);
      const publicPorts = host && seen && this.#sightings.seen(host, by, seen, time.monotonicMs());
      if (publicPorts === undefined) continue;
      this.#change(id, context, (record) =>
        record.publicAddress === host?.publicAddress ? { ...record, publicPorts } : record,
      );
    }
  }

  #change(id: string, context: RequestContext, changed: (record: HostRecord) => HostRecord): void {
    if (this.#writing.has(id)) return;
    this.#writing.add(id);
    void this.options.registry
      .change(id, context, changed)
      // The next heartbeat tries again.
      .catch(() => undefined)
      .finally(() => this.#writing.delete(id));
  }

  /** All hosts reach the managers, so each is a relay once the cluster has several sites. */
  #withDefaultRelay(host: HostRecord): HostRecord {
    const { managers, view } = this.options;
    const isManager = managers?.isListed(host.id);
    if (isManager === false && host.relayDefault === 'manager') return withoutRelay(host);
    const isUndecided = host.isRelay === undefined && host.relayDefault === undefined;
    const isWanted = isManager === true && isUndecided && view.state.sites.hasSites;
    if (!isWanted || !featuresOf(host).includes('encryption')) return host;
    return { ...host, isRelay: true, relayDefault: 'manager' };
  }

  #betterSite(host: HostRecord): string | undefined {
    return betterSite(
      host,
      this.options.view.state.hosts(),
      (asking, answering) =>
        this.#neighbors.get(asking)?.get(answering) === this.#pairText(asking, answering),
    );
  }

  /** An answer proves nothing once one of the two has moved. */
  #pairText(...ids: readonly string[]): string {
    const hosts = ids.map((id) => this.options.view.state.host(id));
    return hosts.map((host) => `${host?.vtep} ${host?.publicAddress}`).join();
  }
}

function withoutRelay({ isRelay: _, relayDefault: __, ...record }: HostRecord): HostRecord {
  return record;
}

/** An agent that has restarted must not change the relay of its pairs by its first measurement. */
function withShortestTrip(host: HostRecord, path: RelayPath): RelayPath {
  const known = pathToRelay(host, path.host);
  const isShorter = known?.via === path.via && (known.rttMs ?? Infinity) < (path.rttMs ?? Infinity);
  return isShorter ? known : path;
}
