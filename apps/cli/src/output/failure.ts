// Prints the error of a command to standard error: the message, its code, the field and a hint. The exit code depends on the error code.

import { existsSync } from 'node:fs';
import { inspect } from 'node:util';
import { tryOr } from '@skein/basics';
import { errorCodes, parseErrorHelp, SkeinError } from '@skein/errors';
import { builtFile, readOwnFile, stderr } from '@skein/machine';
import { withSources } from '@skein/telemetry';
import { colors, time } from '@skein/cli-output';
import { defaultUrl, isSetUp, managerFile } from '../client/address';
import { inOptionWords } from './option-words';

/** Prints the error and returns the exit code. */
export function reportFailure(thrown: unknown, json: boolean): number {
  const error = explainedOnHost(SkeinError.from(thrown));
  const text = json
    ? JSON.stringify({ error: error.toBody() }, null, 2)
    : failureText(inOptionWords(error), remedyOf(error.code));
  stderr.line(text);
  if (!(thrown instanceof SkeinError) && process.env['SKEIN_DEBUG'] !== undefined) {
    stderr.line(inspect(withSources(thrown)));
  }
  return errorCodes[error.code].exit;
}

/** `remedy` is the hint for the error code. The error's own fact `hint` has priority. */
export function failureText(error: SkeinError, remedy: string | undefined): string {
  const lines = [
    `${colors.red('error:')} ${error.message}`,
    `  ${colors.dim('code')}  ${error.code}`,
  ];
  if (error.field !== undefined) lines.push(`  ${colors.dim('field')} ${error.field}`);
  for (const [name, value] of Object.entries(error.facts)) {
    if (typeof value === 'object' || ['faults', 'refused', 'hint'].includes(name)) continue;
    lines.push(`  ${colors.dim(name)} ${factText(name, value)}`);
  }
  const cause = firstCause(error);
  if (cause !== '' && !error.message.includes(cause))
    lines.push(`  ${colors.dim('cause')} ${cause}`);
  const hint = error.facts['hint'] ?? remedy;
  if (hint !== undefined) lines.push(`  ${colors.dim('hint')}  ${String(hint)}`);
  return lines.join('\n');
}

/** Message of the innermost cause, or empty. */
function firstCause(error: Error): string {
  let first = error;
  while (first.cause instanceof Error) first = first.cause;
  return first.message;
}

/** Facts contain times in milliseconds, which are printed as dates. */
function factText(name: string, value: unknown): string {
  const isTime = typeof value === 'number' && ['since', 'until', 'at'].includes(name);
  return isTime ? (time(value) ?? '') : String(value);
}

/** On a host of a cluster, only root on a manager finds a gateway by itself. */
function explainedOnHost(error: SkeinError): SkeinError {
  if (!error.message.endsWith(` at ${defaultUrl}`) || !isSetUp()) return error;
  const [message, hint] = existsSync(managerFile)
    ? ['On a manager, only root can run this command without a context', 'Run it again with sudo.']
    : [
        'This host is a worker, and this command needs a manager or a context',
        "Run it where you ran 'skein install', or on a manager ('skein status' lists them). Or run 'skein context export NAME --role ROLE' there, and give its output to 'skein context add NAME' here.",
      ];
  return new SkeinError(error.code, message, { hint });
}

/** Reads the hint from the reference page of errors. Returns undefined if that page is missing. */
function remedyOf(code: string): string | undefined {
  const readHelp = () => parseErrorHelp(readOwnFile(builtFile('../docs/reference/errors.md')));
  return tryOr(readHelp, undefined)?.find((help) => help.code === code)?.remedy;
}
