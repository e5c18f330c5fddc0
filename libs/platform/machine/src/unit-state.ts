// Asks systemd about one of its units.

import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';

const properties = ['LoadState', 'ActiveState', 'SubState', 'MainPID', 'Job', 'NRestarts'] as const;
const timeoutMs = 10_000;

/** As `systemctl show` prints it. `Job` is empty unless a start or a stop is queued. */
export type UnitState = Readonly<Record<(typeof properties)[number], string>>;

export const hasSystemd = (): boolean => existsSync('/run/systemd/system');

/** Rejects if systemd does not answer. */
export async function unitState(unit: string): Promise<UnitState> {
  const words = ['show', `--property=${properties.join()}`, unit];
  const { stdout } = await promisify(execFile)('systemctl', words, { timeout: timeoutMs });
  const valueOf = (name: string): string =>
    new RegExp(`^${name}=(.*)`, 'm').exec(stdout)?.[1] ?? '';
  return Object.fromEntries(properties.map((name) => [name, valueOf(name)])) as UnitState;
}
