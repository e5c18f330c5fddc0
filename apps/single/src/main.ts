// All services of Skein except NATS in one process, for small machines. Each is the same program as in its own process, loaded from the
// same folder, with its own settings and NATS connection. They communicate only over NATS.

import { createRequire } from 'node:module';
import {
  commonSchema,
  ConfigurationError,
  createLogger,
  parseConfiguration,
  runProcess,
  type StartedService,
  type StartService,
} from '@skein/service-boot';
import { stderr } from '@skein/machine';
import { partNames, singleConfigSchema, type PartName } from './single.config';

const { common, parts } = readConfigurationOrExit();
const logger = createLogger('single', common.logLevel);
const started = new Map<PartName, StartedService>();

void runProcess({
  logger,
  common,
  start: async () => {
    await Promise.all(partNames.map(startPart));
  },
  stop: async () => {
    for (const name of partNames.toReversed()) await started.get(name)?.stop();
  },
});

async function startPart(name: PartName): Promise<void> {
  const { start } = createRequire(import.meta.url)(`./${name}.js`) as { start: StartService };
  started.set(name, await start(parts[name]));
}

function readConfigurationOrExit() {
  try {
    const { parts: own } = parseConfiguration(singleConfigSchema, process.env);
    return { common: parseConfiguration(commonSchema, process.env), parts: own };
  } catch (thrown) {
    if (!(thrown instanceof ConfigurationError)) throw thrown;
    stderr.line(thrown.message);
    process.exit(2);
  }
}
