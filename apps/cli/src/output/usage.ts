// Usage errors of the command-line parser: its own text by default, a normal error with `--json`.

import { stderr, stdout } from '@skein/machine';
import { CommanderError, type Command } from 'commander';

/** Makes the parser throw instead of exiting. `isQuiet` also suppresses its own message. */
export function refuseByThrowing(command: Command, isQuiet: boolean): void {
  command.exitOverride();
  command.configureOutput({
    writeOut: (text) => stdout.write(text),
    writeErr: (text) => stderr.write(text),
  });
  if (isQuiet) command.configureOutput({ outputError: () => undefined });
  for (const child of command.commands) refuseByThrowing(child, isQuiet);
}

/** False for `--help` and `--version`, which also end the command by throwing. */
export function isUsageFault(thrown: unknown): thrown is CommanderError {
  return thrown instanceof CommanderError && thrown.exitCode !== 0;
}

/** Thrown for an invalid value of an option. */
export class RefusedOption extends Error {
  readonly code = 'invalid_request';

  constructor(
    readonly field: string,
    message: string,
  ) {
    super(message);
  }
}
