// Loads the commands that need a clone. In an installed package it throws an error that says so.

import { SkeinError } from '@skein/errors';
import type { labCommands } from '@skein/commands';

/** `command` is the text after `skein`. Throws `unavailable` if this is not a clone. */
export async function loadLab(command: string): Promise<typeof labCommands> {
  try {
    return (await import('@skein/commands')).labCommands;
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw thrown;
    const message = `skein ${command} is not part of the installed package: it needs a clone`;
    const hint = `Clone Skein's repository and run ./skein ${command} there.`;
    throw new SkeinError('unavailable', message, { hint });
  }
}
