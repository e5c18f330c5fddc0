// How every service starts: configuration, logger, NATS, the Nest application, readiness and clean shutdown. Each
// app's service.ts calls `service`.

import 'reflect-metadata';
import { writeSync } from 'node:fs';
import Module from 'node:module';
import type { DynamicModule } from '@nestjs/common';
import { SkeinError } from '@skein/contracts';
import { buildInfo, stderr } from '@skein/machine';
import {
  endOnCrash,
  runMain,
  withSources,
  type Meter,
  type PrometheusMeter,
} from '@skein/telemetry';
import {
  Messenger,
  readCredentials,
  type NatsCredentials,
  type ServiceListing,
} from '@skein/messaging';
import type { z } from 'zod';
import {
  commonSchema,
  ConfigurationError,
  ignoredSettings,
  parseConfiguration,
  unknownSettings,
  type CommonConfiguration,
  type Environment,
} from './configuration';
import { keepHealthFile } from './health-file';
import { startMetrics } from './metrics';
import { createLogger, type ServiceLogger } from './logging';
import { stopOnSignals } from './shutdown';
import { startModule, type RunningApplication } from './start-module';
import { startTraces } from './traces';

/** What every app is started with. */
export interface ServiceDependencies {
  readonly common: CommonConfiguration;
  readonly messenger: Messenger;
  readonly logger: ServiceLogger;
  readonly meter: Meter;
  /** Calls `close` when the app's module has been closed. */
  readonly atStop: (close: () => Promise<void>) => void;
}

/** The NATS credentials of an app that gets them itself, as host agents do when they join. */
export interface Identity {
  readonly credentials: NatsCredentials;
  readonly inboxPrefix: string;
  /** Replaces the servers from the environment. */
  readonly servers?: readonly string[];
  /** Called once connected, to renew the credentials in time. Returns a function that stops this. */
  attend(messenger: Messenger): () => void;
}

export interface BootOptions<S extends z.ZodObject, Prepared = undefined> {
  /** Name of the app in logs and in the connection list of NATS. */
  readonly name: string;
  readonly description: string;
  /** The app's own settings. Field `dataDir` is read from SKEIN_DATA_DIR. */
  readonly configSchema: S;
  /** Starts what must run before NATS is reachable. The result is passed to `module`. */
  readonly prepare?: (
    config: Readonly<z.output<S>>,
    logger: ServiceLogger,
    atStop: ServiceDependencies['atStop'],
  ) => Promise<Prepared>;
  /** False keeps the health file from being renewed, as a lost connection to NATS does. */
  readonly isWell?: (prepared: Prepared) => boolean;
  /** The process has work without NATS, so it waits for a server without a limit instead of exiting. */
  readonly runsWithoutNats?: true;
  /** The app's Nest module, with the providers that only this function can make. */
  readonly module: (
    config: Readonly<z.output<S>>,
    dependencies: ServiceDependencies,
    prepared: Prepared,
  ) => DynamicModule | Promise<DynamicModule>;
  /** The app's own meter, if it serves `/metrics` itself. It measures from the start. */
  readonly meter?: () => Promise<PrometheusMeter>;
  /** The id under which NATS, metrics and traces name this replica or host. */
  readonly instanceId?: (config: Readonly<z.output<S>>) => string | undefined;
  /** Gets the app's credentials before it connects. Undefined: use those from the environment. */
  readonly identify?: (
    config: Readonly<z.output<S>>,
    common: CommonConfiguration,
    logger: ServiceLogger,
    prepared: Prepared,
  ) => Promise<Identity | undefined>;
  /** Starts the module. Default: `startModule`. The gateway starts an HTTP server. */
  readonly start?: (
    module: DynamicModule,
    logger: ServiceLogger,
    config: Readonly<z.output<S>>,
  ) => Promise<RunningApplication>;
}

export interface Service {
  /** Runs the service as this process. Resolves when it is ready. Exits with code 1 if it can't start. */
  run(): Promise<void>;
  /** Prepares the service as one of several in a process. Throws a `ConfigurationError` that lists all errors. */
  configure(environment: Environment): ConfiguredService;
}

export function service<S extends z.ZodObject, Prepared = undefined>(
  options: BootOptions<S, Prepared>,
): Service {
  const configure = (environment: Environment): ConfiguredService => {
    parseConfiguration(commonSchema.extend(options.configSchema.shape), environment);
    const common = parseConfiguration(commonSchema, environment);
    const config = parseConfiguration(options.configSchema, environment);
    const logger = createLogger(options.name, common.logLevel);
    const ignored = [
      ...ignoredSettings(commonSchema, environment),
      ...unknownSettings(options.configSchema, environment),
    ];
    for (const setting of ignored) logger.warn({ setting }, 'setting ignored');
    const closers: Closer[] = [];
    return {
      logger,
      common,
      start: () => startAll(options, { common, config, logger, closers }),
      stop: async () => {
        for (const close of closers.toReversed()) await close();
      },
    };
  };
  return { configure, run: () => runProcess(configure) };
}

export interface ConfiguredService {
  readonly logger: ServiceLogger;
  readonly common: Pick<CommonConfiguration, 'exitWithParent' | 'readyFd'>;
  readonly start: () => Promise<void>;
  readonly stop: () => Promise<void>;
}

/** Runs several services as this process. They start at the same time, and stop in reverse order. If one fails, the process ends. */
export function runTogether(
  name: string,
  configure: (environment: Environment) => readonly ConfiguredService[],
): Promise<void> {
  return runProcess((environment) => {
    const services = configure(environment);
    const common = parseConfiguration(commonSchema, environment);
    return {
      logger: createLogger(name, common.logLevel),
      common,
      start: async () => {
        await Promise.all(services.map((service) => service.start()));
      },
      stop: async () => {
        for (const service of services.toReversed()) await service.stop();
      },
    };
  });
}

/** Reports when the process is ready, shuts down cleanly on a signal, and exits at once on an unhandled error. */
async function runProcess(configure: Service['configure']): Promise<void> {
  const { logger, common, start, stop } = configureOrExit(configure);
  // Files, databases and sockets of a service are readable only by its own user.
  process.umask(0o077);
  endOnCrash((err, kind) => logger.fatal({ err, kind }, 'unhandled fault'));
  stopOnSignals({ logger, stop, exitWithParent: common.exitWithParent });
  try {
    await runMain(start);
  } catch (thrown) {
    logger.fatal({ err: withSources(thrown) }, 'start failed');
    process.exit(1);
  }
  announceReady(logger, common);
  // Node would otherwise keep the compiled code in memory, and write its cache only at a clean exit.
  Module.flushCompileCache();
}

function configureOrExit(configure: Service['configure']): ConfiguredService {
  try {
    return configure(process.env);
  } catch (thrown) {
    if (!(thrown instanceof ConfigurationError)) throw thrown;
    stderr.line(thrown.message);
    process.exit(2);
  }
}

type Closer = () => Promise<void>;

interface Starting<Config> {
  readonly common: CommonConfiguration;
  readonly config: Config;
  readonly logger: ServiceLogger;
  /** In order of starting. Closed in reverse. */
  readonly closers: Closer[];
}

async function startAll<S extends z.ZodObject, Prepared>(
  options: BootOptions<S, Prepared>,
  { common, config, logger, closers }: Starting<Readonly<z.output<S>>>,
): Promise<void> {
  const atStop = (closer: Closer): void => void closers.push(closer);
  const prepared = (await options.prepare?.(config, logger, atStop)) as Prepared;
  const { version } = buildInfo;
  const instanceId = options.instanceId?.(config);
  const listing = {
    version,
    description: options.description,
    instanceId,
    isListed: common.natsListed,
  };
  let identity: Identity | undefined;
  let messenger: Messenger | undefined;
  while (messenger === undefined) {
    identity = await options.identify?.(config, common, logger, prepared);
    const connecting = connect({ name: options.name, common, identity, listing }, logger);
    messenger = await connecting.catch((thrown: unknown) => {
      const { code } = SkeinError.from(thrown);
      // A saved credential may have expired meanwhile. The next round asks for a new one.
      const mayPass =
        code === 'unavailable' || (code === 'unauthenticated' && identity !== undefined);
      if (options.runsWithoutNats !== true || !mayPass) throw thrown;
      return undefined;
    });
  }
  messenger.listService(options.name);
  closers.push(() => messenger.drain());
  const leave = identity?.attend(messenger);
  closers.push(async () => leave?.());
  const traced = { common, messenger, logger, version, instance: instanceId };
  closers.push(await startTraces(options.name, traced));
  const { meter, close } = await startMetrics(options, { common, messenger, logger, instanceId });
  closers.push(close);
  const dependencies = { common, messenger, logger, meter, atStop };
  const module = await options.module(config, dependencies, prepared);
  const application = await (options.start?.(module, logger, config) ??
    startModule(module, { ...dependencies, config, instanceId }));
  closers.push(() => application.close());
  await messenger.prepareSchemas();
  // Wait for NATS to register all subscriptions: clients may send requests as soon as the service is ready.
  await messenger.flush();
  const { healthFile } = common;
  if (healthFile === undefined) return;
  const end = keepHealthFile(
    healthFile,
    () => messenger.connected && options.isWell?.(prepared) !== false,
  );
  closers.push(async () => end());
}

interface Connecting {
  readonly name: string;
  readonly common: CommonConfiguration;
  readonly identity: Identity | undefined;
  readonly listing: ServiceListing;
}

function connect(
  { name, common, identity, listing }: Connecting,
  logger: ServiceLogger,
): Promise<Messenger> {
  return Messenger.connect(
    {
      servers: identity?.servers ?? common.natsUrl,
      name,
      listing,
      user: common.natsUser,
      password: common.natsPassword,
      credentials: identity?.credentials ?? credentialsOf(common),
      caFile: common.natsCa,
      inboxPrefix: identity?.inboxPrefix ?? common.natsInbox,
      isOneOfMany: identity !== undefined,
      connectTimeoutMs: common.natsConnectTimeoutMs,
      checkReplies: common.checkReplies,
    },
    logger,
  );
}

/** The credentials from the environment, or undefined. Throws if the file is missing or invalid. */
export function credentialsOf({ natsCreds }: CommonConfiguration): NatsCredentials | undefined {
  return natsCreds === undefined ? undefined : readCredentials(natsCreds, 'SKEIN_NATS_CREDS');
}

function announceReady(logger: ServiceLogger, common: Pick<CommonConfiguration, 'readyFd'>): void {
  logger.info({ rssBytes: process.memoryUsage.rss() }, 'ready');
  if (common.readyFd !== undefined) writeSync(common.readyFd, 'ready\n');
  // The parent process may have exited.
  process.send?.({ type: 'ready' }, () => undefined);
}
