// Reads a mute as an operator types it.

import { plainValue } from '@skein/basics';
import { SkeinError, type Mute } from '@skein/contracts';
import { kindOf } from './table/table';

const subjectForm = /^[a-z0-9_][a-z0-9_.-]*(\/[a-z0-9_*][a-z0-9_.*-]*)?(:\w+)?$/;

/** Returns the mute in the spelling of the list. Throws `invalid_request`. */
export function parseMute(given: Mute): Mute {
  const code = plainValue(given.code).toLowerCase().replaceAll('-', '_');
  const subject = plainValue(given.subject).toLowerCase();
  const kind = kindOf(code);
  if (kind === undefined) refuse('code', `Unknown problem '${code.slice(0, 80)}'`);
  if (kind.cannotBeMuted) refuse('code', `The problem ${code} cannot be muted`);
  if (!subjectForm.test(subject)) {
    const expected = 'expected cluster, a host, a network or NETWORK/NAME';
    refuse('subject', `Invalid subject '${subject.slice(0, 80)}': ${expected}`);
  }
  return { code, subject };
}

function refuse(field: keyof Mute, message: string): never {
  const hint = "'skein problem list' shows the code and the subject of each problem.";
  throw new SkeinError('invalid_request', message, { field, hint });
}
