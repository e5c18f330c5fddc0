// The error for an invalid option or argument.

import { SkeinError } from '@skein/errors';

export function invalidField(field: string, problem: string): SkeinError {
  return new SkeinError('invalid_request', `Field '${field}': ${problem}`, { field });
}
