// skein cluster adopt: lets a cluster that was set up with `skein authority create --manager` look after itself, as if `skein init` had
// made it. The managers restart one after the other. If it is repeated, it continues.

import { join, resolve } from 'node:path';
import type { Output } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import {
  becomeManager,
  managersByHand,
  managerSecretsOf,
  readSetup,
  setupByHand,
  thisMachine,
  type HostSetup,
  type Keys,
} from '@skein/install';
import { fileError } from '@skein/machine';
import { type Api, managerApi } from '../client/api';
import { readKeys } from '../authority/authority';
import { promoteAndWait } from '../host/host-role';
import { managerNeeds } from '../upkeep/manager-needs';
import { demandRootAndSystemd } from '../machine/machine-checks';
import { Steps } from '../output/steps';
import { untilAnswered } from '../client/until-answered';

export async function adopt(out: Output, folder: string): Promise<void> {
  const steps = new Steps(out);
  demandRootAndSystemd();
  const known = readSetup();
  const setup = known ?? setupByHand(managersByHand());
  if (setup?.host.role !== 'manager') {
    const hint = "Run it on a host that was set up with 'skein authority create --manager'.";
    throw new SkeinError('invalid_request', 'This machine is not a manager', { hint });
  }
  const { hostId, managers: first, clusterId } = setup.host;
  if (known === undefined) {
    const keys = keysIn(folder, setup);
    // The root certificate of such a cluster might not be allowed to sign another authority.
    const secrets = await managerSecretsOf(keys, keys.certificates);
    await steps.run(
      `restarting ${hostId}`,
      thisMachine.locked(() => becomeManager(setup, secrets, managerNeeds)),
      () => `Restarted the services of ${hostId}`,
    );
  }
  const api = managerApi();
  const { managers } = await untilAnswered(() => api.post('/v1/managers', { managers: first }));
  for (const { id } of managers.filter(({ state }) => state === 'active')) {
    await untilAnswered(() => demandHealthy(api));
    await steps.run(`adopting ${id}`, promoteAndWait({ api, out }, id, {}), () => `Adopted ${id}`);
  }
  await untilAnswered(() => demandHealthy(api));
  out.show({ clusterId, managers: managers.map(({ id }) => id) }, () => [
    "\nThe cluster now looks after itself. Add hosts with 'skein host token create'.",
    `Its gateways serve only HTTPS now. Keep ${resolve(folder)} offline.`,
  ]);
}

function keysIn(folder: string, { access }: HostSetup): Keys {
  const path = folder.endsWith('keys.json') ? folder : join(folder, 'keys.json');
  const keys = readKeys(path);
  if (keys.certificates?.certificate.trim() === access.ca.trim()) return keys as Keys;
  throw fileError(path, 'folder', 'has the keys of another cluster');
}

/** The next restart must not cost the quorum. */
async function demandHealthy(api: Api): Promise<void> {
  const { members } = await api.get('/v1/cluster');
  const ill = members.filter(({ healthy }) => !healthy).map(({ id }) => id);
  if (ill.length === 0) return;
  const hint = 'Start all managers, and run the command again.';
  throw new SkeinError('unavailable', `Not healthy: ${ill.join(', ')}`, { hint });
}
