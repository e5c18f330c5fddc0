// skein cluster renew-authority: gives this manager a valid certificate authority after the cluster's has expired. Uses no network, since
// no connection works then.

import type { Output } from '@skein/cli-output';
import { changeManager, ensureHost, withRenewedAuthority } from '@skein/install';
import { pollWhile, within } from '../client/poll';
import { managerAt } from '../machine/gateway-contact';
import { checkFailed, demandRootAndSystemd } from '../machine/machine-checks';

const startLimitMs = 60_000;
const lookEveryMs = 250;

export async function renewAuthority(out: Output): Promise<void> {
  demandRootAndSystemd();
  const renewed = await changeManager(async (before) => {
    const setup = await withRenewedAuthority(before, Date.now());
    await ensureHost(setup);
    return setup;
  });
  // The next step needs the gateway, which has just been restarted.
  const { hostId: id, address, ports } = renewed.host;
  const answer = await pollWhile(
    within(startLimitMs, lookEveryMs),
    () => managerAt({ id, address }, ports.gateway, renewed.access.ca),
    (seen) => seen !== 'verified',
  );
  if (answer !== 'verified') {
    throw checkFailed(
      'This manager has a valid certificate authority again, but its gateway does not answer',
      "Run 'skein doctor' for the cause, and then this command on each other manager.",
    );
  }
  out.show({ ca: renewed.access.ca }, () => [
    'This manager has a valid certificate authority again. Next:',
    '1. Run this command on each other manager.',
    "2. Run 'skein host token create' on a manager, and the printed line on each worker.",
    "3. Run 'skein cluster rotate-secrets --all'.",
  ]);
}
