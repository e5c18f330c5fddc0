// Starts services: configuration, logging, metrics, traces, NATS and shutdown.

export {
  bootService,
  credentialsOf,
  runProcess,
  service,
  startModule,
  type BootOptions,
  type Identity,
  type RunningApplication,
  type StartedService,
  type StartService,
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
export { openStore, type OpenedStore } from './open-store';
export { createLogger, nestLogger, type ServiceLogger } from './logging';
export { stopLimitMs } from './shutdown';
export { tellSystemd } from './systemd';
