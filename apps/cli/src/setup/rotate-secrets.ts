// skein cluster rotate-secrets: replaces the admin token that root uses on managers. The other managers fetch it from this one.

import { Output } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import { readSetup, refreshHost, rotated } from '@skein/install';
import { managerGateway } from '../client/address';
import { Api } from '../client/api';
import { promoteAndWait } from '../commands/host-role';
import { managerNeeds } from '../upkeep/manager-needs';
import { demandRootAndSystemd } from './machine-checks';
import { Steps } from './steps';
import { untilAnswered } from './until-answered';

export async function rotateSecrets(options: { readonly json?: boolean }): Promise<void> {
  const out = new Output(options.json === true);
  const steps = new Steps(out);
  demandRootAndSystemd();
  const setup = readSetup();
  if (setup?.manager === undefined) {
    throw new SkeinError('invalid_request', 'This machine is not a manager', {
      facts: {
        hint: "In a cluster that was set up by hand, use 'skein authority create --renew'.",
      },
    });
  }
  const secrets = rotated(setup.manager.secrets, Date.now());
  await refreshHost({ ...setup, manager: { ...setup.manager, secrets } });
  await managerNeeds.untilReady();
  const api = new Api(managerGateway());
  const { managers } = await untilAnswered(() => api.get('/v1/managers'));
  for (const { id, isUp } of managers.filter(({ state }) => state === 'active')) {
    if (!isUp) steps.warn(`${id} is down, and takes the new token when it is back`);
    else
      await steps.run(
        `updating ${id}`,
        promoteAndWait({ api, out }, id, {}),
        () => `Updated ${id}`,
      );
  }
  out.show({ warnings: steps.warnings }, () => 'The new admin token is in /etc/skein/client.env.');
}
