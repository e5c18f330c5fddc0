// The warnings of `skein doctor` about what a restore or a recovery may have opened again.

import type { Api } from '../client/api';
import { readReopened } from '../cluster/confirm-restore';
import type { Finding } from './finding';

const confirmAdvice =
  'Close again what must be closed, and then run: skein cluster confirm-restore';

export async function reopenedFindings(api: Pick<Api, 'get'>): Promise<Finding[]> {
  const found = await readReopened(api);
  const details = found === undefined ? [] : [...found.warnings, confirmAdvice];
  return details.map((detail) => ({ check: 'restore', state: 'warning', detail }));
}
