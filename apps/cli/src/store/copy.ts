// skein store copy: moves a cluster between its own managers and an etcd.

import { parseEtcdAddress } from '@skein/basics';
import { ownEtcd } from '@skein/local-cluster';
import type { Session } from '../framework/session';
import type { CopyOptions } from './texts';
import { invalidOption } from '../framework/invalid-field';

const managers = 'managers';

export async function copy(session: Session, options: CopyOptions): Promise<void> {
  const { from, to } = options;
  if ((from === managers) === (to === managers)) {
    const message = `Either --from or --to must be '${managers}', and the other one an etcd`;
    throw invalidOption('to', message);
  }
  const field = from === managers ? 'to' : 'from';
  try {
    if (options[field] !== ownEtcd) parseEtcdAddress(options[field]);
  } catch (thrown) {
    throw invalidOption(field, `--${field}: ${(thrown as Error).message}`);
  }
  if (field === 'to') {
    const { copyToEtcd } = await import('./to-etcd');
    return copyToEtcd(session, options);
  }
  const { copyToManagers } = await import('./to-managers');
  return copyToManagers(session, options);
}
