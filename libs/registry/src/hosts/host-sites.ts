// Commits what hosts of different sites need to reach each other: the relays, and the public ports of hosts behind NAT.

import {
  featuresOf,
  SkeinError,
  type ParsedRequestOf,
  type setRelayContract,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import type { Needs } from '../needs';
import type { HostEntry } from '../state/entries';
import type { HostRegistry } from './host-registry';
import { PortSightings } from './port-sightings';
import type { Heartbeat } from './roster';

export interface HostSitesOptions extends Needs<'view' | 'time'> {
  readonly registry: Pick<HostRegistry, 'change'>;
}

export class HostSites {
  readonly #sightings = new PortSightings();
  /** Hosts whose ports are being committed. */
  readonly #writing = new Set<string>();

  constructor(private readonly options: HostSitesOptions) {}

  setRelay(
    { host, isRelay }: ParsedRequestOf<typeof setRelayContract>,
    context: RequestContext,
  ): Promise<HostEntry> {
    return this.options.registry.change(host, context, ({ isRelay: _, ...kept }) => {
      if (!isRelay) return kept;
      const feature = 'encryption';
      if (featuresOf(kept).includes(feature)) return { ...kept, isRelay };
      const reason = kept.missingFeatures?.[feature];
      const message = `Host ${kept.name} lacks the feature ${feature}, which a relay needs: ${reason ?? 'install WireGuard'}`;
      const facts = { feature, hosts: [kept.id] };
      throw new SkeinError('feature_missing', message, { field: 'host', facts });
    });
  }

  heard({ host: by, opinions }: Heartbeat, context: RequestContext): void {
    const { registry, view, time } = this.options;
    for (const { host: id, publicPorts: seen } of opinions) {
      const host = seen === undefined || this.#writing.has(id) ? undefined : view.state.host(id);
      const publicPorts = host && seen && this.#sightings.seen(host, by, seen, time.monotonicMs());
      if (publicPorts === undefined) continue;
      this.#writing.add(id);
      void registry
        .change(id, context, (record) =>
          record.publicAddress === host?.publicAddress ? { ...record, publicPorts } : record,
        )
        // The next heartbeat tries again.
        .catch(() => undefined)
        .finally(() => this.#writing.delete(id));
    }
  }
}
