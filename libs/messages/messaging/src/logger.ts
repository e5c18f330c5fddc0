// The part of a logger that this library uses. Like pino, it takes the facts first, then a constant message.

export interface Logger {
  debug(facts: object, message: string): void;
  info(facts: object, message: string): void;
  warn(facts: object, message: string): void;
  error(facts: object, message: string): void;
  /** For facts that take time to prepare. */
  isLevelEnabled?(level: 'debug'): boolean;
  /**
   * Logs "failed to TASK". A background task calls this at each failed attempt, and becomes a
   * problem if it keeps failing. The level `debug` keeps a repeated error out of the journal.
   */
  failed(task: string, facts: Failure, level?: 'debug' | 'warn' | 'error'): void;
}

/** The list of problems shows `fault` or `error`. */
export type Failure = Readonly<
  Record<string, unknown> & { fault?: string | undefined; error?: string | undefined }
>;

/** The method `failed` of a logger that only logs. */
export const logFailure: Logger['failed'] = function (this: Logger, task, facts, level = 'warn') {
  this[level](facts, `failed to ${task}`);
};

const nothing = (): void => undefined;

export const silentLogger: Logger = {
  debug: nothing,
  info: nothing,
  warn: nothing,
  error: nothing,
  failed: logFailure,
};
