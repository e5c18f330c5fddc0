// Starts services: configuration, logging, metrics, traces, NATS, Nest's transport and shutdown.

export {
  credentialsOf,
  runProcess,
  service,
  type Identity,
  type ServiceParts,
} from './boot-service';
export {
  commaList,
  commonSchema,
  ConfigurationError,
  environmentName,
  jsonText,
  oneOf,
  parseConfiguration,
  wholeNumber,
  type CommonConfiguration,
  type Environment,
} from './configuration';
export { openStore, withStore, type OpenedStore } from './open-store';
export { createLogger, nestLogger, type ServiceLogger } from './logging';
export { Serve } from './serve';
export { ServiceTransport, type EndRole } from './service-transport';
export { stopLimitMs } from './shutdown';
export { CONFIG, LOGGER, METER, startModule, STORE, type RunningApplication } from './start-module';
export { tellSystemd } from './systemd';
