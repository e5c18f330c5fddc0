// skein cluster renew-authority: gives this manager a valid certificate authority after the cluster's has expired. Uses no network, since
// no connection works then.

import { Output } from '@skein/cli-output';
import { changeManager, ensureHost, withRenewedAuthority } from '@skein/install';
import { demandRootAndSystemd } from '../machine/machine-checks';

export async function renewAuthority(options: { readonly json?: boolean }): Promise<void> {
  demandRootAndSystemd();
  const renewed = await changeManager(async (before) => {
    const setup = await withRenewedAuthority(before, Date.now());
    await ensureHost(setup);
    return setup;
  });
  new Output(options.json === true).show({ ca: renewed.access.ca }, () =>
    [
      'This manager has a valid certificate authority again. Next:',
      '1. Run this command on each other manager.',
      "2. Run 'skein host token create' on a manager, and the printed line on each worker.",
      "3. Run 'skein cluster rotate-secrets --all'.",
    ].join('\n'),
  );
}
