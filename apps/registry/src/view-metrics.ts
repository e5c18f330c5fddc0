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
}
