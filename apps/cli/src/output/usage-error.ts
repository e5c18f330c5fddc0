// Converts a usage error to a SkeinError. Loaded only after a failure, because the module with the errors takes time to load.

import { SkeinError } from '@skein/errors';
import { isUsageFault, RefusedOption } from './usage';

/** Returns other errors unchanged. */
export function usageError(thrown: unknown): unknown {
  if (thrown instanceof RefusedOption) {
    return new SkeinError(thrown.code, thrown.message, { field: thrown.field });
  }
  if (!isUsageFault(thrown)) return thrown;
  const [first = '', ...others] = thrown.message.split('\n');
  const field = /(?:option|argument) '(?:-\w, )?-*([\w-]+)/.exec(first)?.[1];
  const hint = /^\((Did you mean .*)\)$/.exec(others.join(' ').trim())?.[1];
  return new SkeinError('invalid_request', first.replace(/^error: /, ''), { field, hint });
}
