// Starts an app's module as a Nest microservice, with the providers that every service has.

import type { DynamicModule } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Messenger } from '@skein/messaging';
import type { Meter } from '@skein/telemetry';
import { nestLogger, type ServiceLogger } from './logging';
import { ServiceTransport } from './service-transport';

// Injection tokens of values that have no class. `Messenger` and `ServiceTransport` are their own tokens.
export const CONFIG = Symbol('Config');
export const LOGGER = Symbol('ServiceLogger');
export const METER = Symbol('Meter');
/** Only in modules that were given to `withStore`. */
export const STORE = Symbol('Store');
/** `OpenedStore.requests`. */
export const STORE_REQUESTS = Symbol('StoreRequests');

export interface ModuleOptions {
  readonly config: object;
  readonly messenger: Messenger;
  readonly logger: ServiceLogger;
  readonly meter: Meter;
  readonly instanceId?: string | undefined;
}

/** A Nest application. */
export interface RunningApplication {
  close(): Promise<void>;
}

/** Resolves when the module's `onApplicationBootstrap` hooks have. Closing answers the pending requests, then runs its shutdown hooks. */
export async function startModule(
  module: DynamicModule,
  { config, messenger, logger, meter, instanceId }: ModuleOptions,
): Promise<RunningApplication> {
  const strategy = new ServiceTransport(messenger, instanceId);
  const providers = [
    { provide: CONFIG, useValue: config },
    { provide: LOGGER, useValue: logger },
    { provide: METER, useValue: meter },
    { provide: Messenger, useValue: messenger },
    { provide: ServiceTransport, useValue: strategy },
    ...(module.providers ?? []),
  ];
  const options = { strategy, logger: nestLogger(logger), abortOnError: false };
  const application = await NestFactory.createMicroservice({ ...module, providers }, options);
  // Nest's own filter would replace each error by "Internal server error".
  application.useGlobalFilters({ catch: (thrown: unknown) => Promise.reject(thrown) });
  await application.listen();
  return application;
}
