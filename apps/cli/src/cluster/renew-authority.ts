// skein cluster renew-authority: gives this manager a valid certificate authority after the cluster's has expired. Uses no network, since
// no connection works then.

import { Output } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import { ensureHost, readSetup, withRenewedAuthority } from '@skein/install';
import { demandRootAndSystemd } from '../machine/machine-checks';

export async function renewAuthority(options: { readonly json?: boolean }): Promise<void> {
  demandRootAndSystemd();
  const setup = readSetup();
  if (setup?.manager === undefined)
    throw new SkeinError('invalid_request', 'This machine is not a manager');
  const renewed = await withRenewedAuthority({ ...setup, manager: setup.manager }, Date.now());
  await ensureHost(renewed);
  new Output(options.json === true).show({ ca: renewed.access.ca }, () =>
    [
      'This manager has a valid certificate authority again. Next:',
      '1. Run this command on each other manager.',
      "2. Run 'skein host token create' on a manager, and the printed line on each worker.",
      "3. Run 'skein cluster rotate-secrets --all'.",
    ].join('\n'),
  );
}
