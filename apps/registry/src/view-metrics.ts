// Metrics of a replica of the registry, computed from the committed state and the history.

import type { Meter } from '@skein/telemetry';
import type { FreshView } from '@skein/registry';
import type { HistoryStore } from './history/history-store';

interface Measured {
  readonly view: FreshView;
  readonly history: Pick<HistoryStore, 'bytes'>;
  readonly isServing: () => boolean;
}

export function measureView(meter: Meter, { view, history, isServing }: Measured): void {
  const hosts = (state: 'up' | 'down'): number =>
    [...view.state.hosts()].filter((host) => host.state === state).length;
  meter.gauge('inOffice', () => Number(isServing()));
  meter.gauge('hosts', () => [
    [{ state: 'up' }, hosts('up')],
    [{ state: 'down' }, hosts('down')],
  ]);
  meter.gauge('historyBytes', () => history.bytes());
  meter.gauge('networks', () => [...view.state.networks()].length);
  meter.gauge('publishedPorts', () =>
    [...view.state.publishedServices()]
      .flatMap(({ published }) => published?.ports ?? [])
      .reduce((sum, { count = 1 }) => sum + count, 0),
  );
  meter.gauge('endpoints', () => [...view.state.endpoints()].length);
  meter.gauge('services', () => {
    const counts = { serving: 0, failing: 0, empty: 0 };
    for (const service of view.state.services()) {
      const { backends } = service.describe();
      if (backends.some(({ reason }) => reason === undefined)) counts.serving += 1;
      else counts[backends.length > 0 ? 'failing' : 'empty'] += 1;
    }
    return Object.entries(counts).map(([state, count]) => [{ state }, count]);
  });
  meter.gauge('serviceAddresses', () =>
    view.state.services().reduce((sum, { record }) => sum + (record?.addresses?.length ?? 0), 0),
  );
}
