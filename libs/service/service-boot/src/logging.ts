// Logs JSON lines to standard output, each with a constant message and its facts as fields. Nest's own messages are
// logged one level lower.

import { fstatSync } from 'node:fs';
import type { LoggerService } from '@nestjs/common';
import { forTerminal } from '@skein/machine';
import { logFailure } from '@skein/messaging';
import { pino, type Logger } from 'pino';

export type ServiceLogger = Logger & { readonly failed: typeof logFailure };

/** Writes synchronously, so that the last line before a crash is not lost. A closed output is ignored. */
export function createLogger(service: string, level: string): ServiceLogger {
  const destination = pino.destination({ fd: 1, sync: true });
  destination.on('error', () => undefined);
  const isForJournal = writesToJournal();
  const logger = pino(
    {
      level,
      base: { service, pid: process.pid },
      timestamp: pino.stdTimeFunctions.isoTime,
      // JSON leaves some control characters as they are, and logs are read on terminals.
      hooks: { streamWrite: (line) => (isForJournal ? priorityOf(line) : '') + forTerminal(line) },
      formatters: { level: (label) => ({ level: label }) },
    },
    destination,
  );
  return Object.assign(logger, { failed: logFailure });
}

/** systemd names the stream that it has connected. A child process may have the variable and another output. */
function writesToJournal(): boolean {
  const stream = process.env['JOURNAL_STREAM'];
  if (stream === undefined) return false;
  const { dev, ino } = fstatSync(1);
  return stream === `${dev}:${ino}`;
}

/** Those of syslog. */
const priorities: Readonly<Record<string, number>> = { fatal: 2, error: 3, warn: 4, info: 6 };

/** The journal takes this prefix off, and `journalctl -p warning` then finds the line. */
function priorityOf(line: string): string {
  const [, level = ''] = /^\{"level":"(\w+)"/.exec(line) ?? [];
  return `<${priorities[level] ?? 7}>`;
}

export function nestLogger(logger: ServiceLogger): LoggerService {
  const facts = (rest: readonly unknown[]): object => ({
    context: rest.at(-1),
    detail: rest.slice(0, -1),
  });
  const text = (message: unknown): string =>
    message instanceof Error ? (message.stack ?? message.message) : String(message);
  return {
    log: (message, ...rest) => logger.debug({ nest: text(message), ...facts(rest) }, 'nest'),
    debug: (message, ...rest) => logger.trace({ nest: text(message), ...facts(rest) }, 'nest'),
    verbose: (message, ...rest) => logger.trace({ nest: text(message), ...facts(rest) }, 'nest'),
    warn: (message, ...rest) => logger.warn({ nest: text(message), ...facts(rest) }, 'nest warns'),
    error: (message, ...rest) => {
      // Nest also throws the error of a provider that can't be created, and it is logged as the reason of the failed start.
      const level = rest.at(-1) === 'ExceptionHandler' ? 'debug' : 'error';
      logger[level]({ nest: text(message), ...facts(rest) }, 'nest fails');
    },
    fatal: (message, ...rest) =>
      logger.error({ nest: text(message), ...facts(rest) }, 'nest fails'),
  };
}
