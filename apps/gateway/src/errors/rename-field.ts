// Errors of services name fields of their own requests, which may differ from those of the HTTP request.

import { SkeinError } from '@skein/contracts';

/** Replaces the field name of the service's request by that of the HTTP request. For use in `catch`. */
export function renameField(from: RegExp, to: string): (thrown: unknown) => never {
  return (thrown) => {
    if (!(thrown instanceof SkeinError) || thrown.field === undefined) throw thrown;
    const { code, message, facts, cause } = thrown;
    throw new SkeinError(code, message, { field: thrown.field.replace(from, to), facts, cause });
  };
}
