// Explains why a gateway lacks a route that this command line uses.

import { SkeinError } from '@skein/errors';

/** For `catch`. */
export function explainOlderManager(thrown: unknown): never {
  if (SkeinError.from(thrown).code !== 'route_not_found') throw thrown;
  const message = 'The managers run an older release than this command line';
  const hint = 'Upgrade all managers first. Until then, use the command line of their release.';
  throw new SkeinError('version_unsupported', message, { facts: { hint } });
}
