// Serves the metrics of a process to the gateways, and on its own port if one is configured. Without a port, nothing is measured and the
// Prometheus client is not loaded until the first scrape.

import { metricsContracts } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import {
  conversationMetrics,
  DeferredMeter,
  isServiceName,
  listenForMetrics,
  openPrometheusMeter,
  silentMeter,
  type Meter,
  type PrometheusMeter,
} from '@skein/telemetry';
import type { CommonConfiguration } from './configuration';
import type { ServiceLogger } from './logging';

interface MetricsOptions {
  readonly common: Pick<CommonConfiguration, 'metricsPort' | 'metricsAddress'>;
  readonly messenger: Pick<Messenger, 'serve' | 'observe' | 'connected'>;
  readonly logger: ServiceLogger;
  readonly instanceId: string | undefined;
}

/** Far more than the Prometheus servers of a cluster ask at once. */
const maxScrapes = 16;

export async function startMetrics(
  {
    name,
    meter: own,
  }: { readonly name: string; readonly meter?: (() => Promise<PrometheusMeter>) | undefined },
  { common, messenger, logger, instanceId: instance }: MetricsOptions,
): Promise<{ meter: Meter; close: () => Promise<void> }> {
  const close = (): Promise<void> => Promise.resolve();
  if (!isServiceName(name)) return { meter: silentMeter, close };
  const meter = new DeferredMeter(async () => {
    const opened = await (own?.() ?? openPrometheusMeter(name));
    opened.gauge('natsConnected', () => (messenger.connected ? 1 : 0));
    messenger.observe(conversationMetrics(opened, name));
    return opened;
  });
  if (instance !== undefined) {
    const scrape = async () => ({ text: await (await meter.open()).text() });
    // eslint-disable-next-line no-restricted-syntax -- Each process answers this beside its application, as it does on its own port.
    messenger.serve(metricsContracts[name], scrape, { instance, maxPending: maxScrapes });
  }
  if (own !== undefined) return { meter: await meter.open(), close };
  const { metricsPort: port, metricsAddress: address } = common;
  if (port === undefined) return { meter, close };
  const listener = await listenForMetrics(await meter.open(), { address, port });
  logger.info({ address, port: listener.port }, 'serving metrics');
  return { meter, close: () => listener.close() };
}
