// Metrics of the requests over NATS: the duration of each, and separate metrics for important ones: commits, pushes
// and programming a kernel.

import type { ConversationObserver } from '@skein/messaging';
import { catalog, type Metric, type ServiceName } from './catalog';
import type { Meter } from './meter';

const answered: Readonly<Record<string, Metric>> = {
  'store.put': 'commitDuration',
  'store.delete': 'commitDuration',
  'store.txn': 'commitDuration',
  'store.batch': 'commitDuration',
  'host-agent.program': 'programDuration',
};
const asked: Readonly<Record<string, Metric>> = { 'host-agent.program': 'pushDuration' };

export function conversationMetrics(meter: Meter, service: ServiceName): ConversationObserver {
  const measuring =
    (all: Metric, important: Readonly<Record<string, Metric>>) =>
    (contract: string, ms: number, code: string): void => {
      const seconds = ms / 1_000;
      meter.observe(all, seconds, { contract, code });
      const special = important[contract];
      if (special === undefined) return;
      if (catalog[special].services.includes(service)) meter.observe(special, seconds, { code });
    };
  return {
    answered: measuring('answerDuration', answered),
    asked: measuring('askDuration', asked),
  };
}
