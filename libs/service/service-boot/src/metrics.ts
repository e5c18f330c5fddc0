// Serves the metrics of a service to Prometheus if a port is configured. Otherwise nothing is measured and the
// Prometheus client is not loaded.

import type { Messenger } from '@skein/messaging';
import {
  isServiceName,
  listenForMetrics,
  measureAnswer,
  measureAsking,
  openPrometheusMeter,
  silentMeter,
  type Meter,
  type ServiceName,
} from '@skein/telemetry';
import type { CommonConfiguration } from './configuration';
import type { ServiceLogger } from './logging';

interface MetricsParts {
  readonly common: CommonConfiguration;
  readonly messenger: Messenger;
  readonly logger: ServiceLogger;
}

export async function startMetrics(
  {
    name,
    meter: own,
  }: { readonly name: string; readonly meter?: (() => Promise<Meter>) | undefined },
  { common, messenger, logger }: MetricsParts,
): Promise<{ meter: Meter; close: () => Promise<void> }> {
  const { metricsPort: port, metricsAddress: address } = common;
  if (!isServiceName(name) || (own === undefined && port === undefined)) {
    return { meter: silentMeter, close: () => Promise.resolve() };
  }
  if (own !== undefined || port === undefined) {
    const meter = (await own?.()) ?? silentMeter;
    measureConversations(name, meter, messenger);
    return { meter, close: () => Promise.resolve() };
  }
  const meter = await openPrometheusMeter(name);
  measureConversations(name, meter, messenger);
  const listener = await listenForMetrics(meter, { address, port });
  logger.info({ address, port: listener.port }, 'serving metrics');
  return { meter, close: () => listener.close() };
}

function measureConversations(name: ServiceName, meter: Meter, messenger: Messenger): void {
  meter.gauge('natsConnected', () => (messenger.connected ? 1 : 0));
  messenger.observe({
    answered: (contract, ms, code) => measureAnswer(meter, name, { contract, ms, code }),
    asked: (contract, ms, code) => measureAsking(meter, name, { contract, ms, code }),
  });
}
