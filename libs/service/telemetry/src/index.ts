// What a process reports about itself: metrics for Prometheus, traces for OpenTelemetry, and crash reports.

export { endOnCrash, withSources } from './crash-report/crash';
export { runMain } from './crash-report/run-main';
export { onlyAgentMetrics } from './metrics/agent-text';
export { catalog, isServiceName, type ServiceName } from './metrics/catalog';
export { conversationMetrics } from './metrics/conversations';
export { DeferredMeter } from './metrics/deferred-meter';
export { listenForMetrics } from './metrics/listener';
export { silentMeter, type GaugeReading, type Labels, type Meter } from './metrics/meter';
export { openPrometheusMeter } from './metrics/open-prometheus-meter';
export type { PrometheusMeter } from './metrics/prometheus-meter';
export { openTraces } from './traces/open-traces';
export type { Traces } from './traces/traces';
