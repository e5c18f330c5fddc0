// The gateway's client and the output for a command.

import { SkeinError } from '@skein/errors';
import { stderr } from '@skein/machine';
import { Output } from '@skein/cli-output';
import { Api } from '../client/api';
import { findGateway } from '../client/address';

export interface Session {
  readonly api: Api;
  readonly out: Output;
}

export function openSession(json: boolean): Session {
  return { api: new Api(findGateway(process.env, process.cwd())), out: new Output(json) };
}

/** Asks for confirmation before a destructive operation. Without a terminal, `--yes` is required. */
export async function demandConsent(question: string, yes = false): Promise<boolean> {
  if (yes) return true;
  if (!canAsk()) {
    const message = `Cannot ask for confirmation without a terminal; add --yes (${question})`;
    throw new SkeinError('invalid_request', message, { field: 'yes' });
  }
  const agreed = /^y(es)?$/i.test((await stderr.ask(`${question} [y/N] `)).trim());
  if (!agreed) stderr.write('canceled, nothing was changed\n');
  return agreed;
}

/** Whether a person at a terminal can answer a question. */
export const canAsk = (): boolean => process.stdin.isTTY && stderr.isTerminal;
