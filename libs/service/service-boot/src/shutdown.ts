// Stops a service: cleanly on a signal or when its parent process exits, at once on an unhandled error.

import type { ServiceLogger } from './logging';

/** Exits with code 1 if a clean shutdown takes longer. */
export const stopLimitMs = 5_000;

export interface StopOptions {
  readonly logger: ServiceLogger;
  readonly stop: () => Promise<void>;
  readonly exitWithParent: boolean;
}

export function stopOnSignals({ logger, stop, exitWithParent }: StopOptions): void {
  let stopping = false;
  const begin = (reason: string): void => {
    if (stopping) return;
    stopping = true;
    logger.info({ reason }, 'stopping');
    setTimeout(() => {
      logger.error({ limitMs: stopLimitMs }, 'stopping took too long');
      process.exit(1);
    }, stopLimitMs).unref();
    stop().then(
      () => {
        logger.info('stopped');
        process.exit(0);
      },
      (thrown: unknown) => {
        logger.error({ err: thrown }, 'stopping failed');
        process.exit(1);
      },
    );
  };
  process.on('SIGTERM', () => begin('SIGTERM'));
  process.on('SIGINT', () => begin('SIGINT'));
  if (exitWithParent) {
    process.on('disconnect', () => begin('parent gone'));
    if (process.send !== undefined && !process.connected) begin('parent gone');
  } else {
    process.channel?.unref();
  }
}
