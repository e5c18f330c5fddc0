// skein firewall open: the one step that opens a port, whichever firewalls the machine has.

import { Output } from '@skein/cli-output';
import { invalidField } from '../framework/invalid-field';
import { openingsOf, readFirewalls, type Opening } from '../machine/firewall';
import { checkFailed, demandRootAndSystemd } from '../machine/machine-checks';
import { refusalOf } from '../machine/programs';

export interface OpenOptions {
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

export async function open(given: readonly string[], options: OpenOptions): Promise<void> {
  const ports = given.flatMap((text) => text.split(/[\s,]+/).filter(Boolean)).map(portOf);
  demandRootAndSystemd();
  const openings = openingsOf(await readFirewalls(), ports);
  const isDone = options.dryRun !== true;
  for (const command of isDone ? openings.flatMap(({ commands }) => commands) : []) {
    const refusal = await refusalOf(...command);
    if (refusal !== undefined) throw checkFailed(`Failed to run: ${command.join(' ')}`, refusal);
  }
  new Output(options.json === true).show({ changed: isDone && openings.length > 0, openings }, () =>
    openings.length === 0
      ? 'This machine has no firewall that filters its own ports. Look for one before it, such as that of a cloud.'
      : openings.map((opening) => textOf(opening, isDone)).join('\n'),
  );
}

function portOf(text: string): string {
  const [, number, protocol = ''] = /^(\d{1,5})\/(tcp|udp)$/.exec(text.toLowerCase()) ?? [];
  if (Number(number) >= 1 && Number(number) <= 65_535) return `${Number(number)}/${protocol}`;
  throw invalidField('ports', `expected a port with its protocol, such as 4789/udp, not '${text}'`);
}

function textOf({ firewall, commands, isSaved }: Opening, isDone: boolean): string {
  const lasting = isSaved ? '' : ' until the next boot, unless you save its rules';
  const heading = `${isDone ? 'Opened' : 'Would open'} for all clients in ${firewall}${lasting}:`;
  return [heading, ...commands.map((command) => `  ${command.join(' ')}`)].join('\n');
}
