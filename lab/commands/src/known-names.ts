// Checks the names in an option such as `--only`.

import { SkeinError } from '@skein/errors';

/** Returns the given names in the order of `known`, or all by default. Throws `invalid_request` for an unknown one. */
export function chosenNames<Name extends string>(
  noun: string,
  field: string,
  given: readonly string[] | undefined,
  known: readonly Name[],
): Name[] {
  const unknown = given?.find((name) => !known.some((each) => each === name));
  if (unknown === undefined) return known.filter((name) => given?.includes(name) ?? true);
  const message = `${noun} '${unknown}' not found: the ${noun.toLowerCase()}s are ${known.join(', ')}`;
  throw new SkeinError('invalid_request', message, { field });
}
