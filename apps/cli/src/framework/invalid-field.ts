// The errors for an invalid option or argument.

import { SkeinError } from '@skein/errors';

export function invalidOption(field: string, message: string): SkeinError {
  return new SkeinError('invalid_request', message, { field });
}

/** The message begins with the name of the field, as those of the gateway do. */
export function invalidField(field: string, problem: string): SkeinError {
  return invalidOption(field, `Field '${field}': ${problem}`);
}
