// The error with which `skein compose` refuses to begin.

import { SkeinError } from '@skein/errors';

export function refusal(message: string, hint: string): SkeinError {
  return new SkeinError('invalid_request', message, { hint });
}
