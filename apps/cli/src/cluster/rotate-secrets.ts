// skein cluster rotate-secrets: replaces the admin token that root uses on managers. The other managers fetch it from this one.
// With --all, replace-secrets.ts does the work.

import type { Output } from '@skein/cli-output';
import type { ManagerView } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import {
  changeSecrets,
  hostAndPort,
  isInterrupted,
  readSetup,
  savedList,
  withNewAdminToken,
} from '@skein/install';
import { managerFile, managerGateway } from '../client/address';
import { Api } from '../client/api';
import { promoteAndWait } from '../host/host-role';
import { invalidField } from '../framework/invalid-field';
import { managerNeeds } from '../upkeep/manager-needs';
import { demandRootAndSystemd } from '../machine/machine-checks';
import { replaceAllSecrets } from './replace-secrets';
import { Steps } from '../output/steps';
import { untilAnswered } from '../client/until-answered';

export interface RotateOptions {
  readonly all?: boolean;
  readonly without?: readonly string[];
}

export async function rotateSecrets(out: Output, options: RotateOptions): Promise<void> {
  if (options.without !== undefined && options.all !== true)
    throw invalidField('without', 'needs --all');
  const steps = new Steps(out);
  demandRootAndSystemd();
  const setup = readSetup();
  if (setup?.manager === undefined) {
    throw new SkeinError('invalid_request', 'This machine is not a manager', {
      hint: "Run it on a manager. If the cluster was set up by hand, run 'skein authority create FOLDER --renew admin-token' with the options of its first run, copy the new gateway.env to each manager, and restart the gateways.",
    });
  }
  if (options.all === true) return replaceAllSecrets(steps, options.without ?? []);
  const secrets = await changeSecrets(({ manager }) => {
    if (!isInterrupted(manager.secrets, savedList().rollout))
      return withNewAdminToken(manager.secrets, Date.now());
    const message = 'The replacement of all secrets is not finished';
    throw new SkeinError('change_in_progress', message, { hint: 'Run this command with --all.' });
  });
  await managerNeeds.untilReady();
  const own = { ...managerGateway(), token: secrets.keys.adminToken };
  const api = new Api(own);
  const { managers } = await untilAnswered(() => api.get('/v1/managers'));
  const { hostId, ports } = setup.host;
  await updateManagers(managers, steps, {
    update: (id) => out.progress(`updating ${id}`, promoteAndWait({ api, out }, id, {})),
    useNewToken: ({ id, address }) => {
      // A manager behind NAT may not reach its own public address.
      const url = id === hostId ? own.url : `https://${hostAndPort(address, ports.gateway)}`;
      const gateway = new Api({ ...own, url }, 1);
      const answer = untilAnswered(() => gateway.get('/v1/managers'));
      return out.progress(`checking ${id}`, answer);
    },
  });
  out.show({ warnings: steps.warnings }, () => `The new admin token is in ${managerFile}.`);
}

interface Cluster {
  /** Resolves when the manager's upkeep has run. It may still have the old token: it keeps its secrets if it gets no newer ones. */
  update(id: string): Promise<unknown>;
  /** Throws unless its gateway accepts the new token. A gateway has only one admin token, so it then refuses the old one. */
  useNewToken(manager: ManagerView): Promise<unknown>;
}

/** Tries all managers. Throws unless each has shown that it has loaded the new token (P11). */
export async function updateManagers(
  managers: readonly ManagerView[],
  steps: Pick<Steps, 'done'>,
  cluster: Cluster,
): Promise<void> {
  const faults: string[] = [];
  for (const manager of managers) {
    const { id, isUp, state } = manager;
    if (!isUp || state === 'leaving' || state === 'left') {
      faults.push(`${id}: it is ${isUp ? 'being demoted' : 'down'}`);
      continue;
    }
    try {
      await cluster.update(id);
      await cluster.useNewToken(manager);
      steps.done(`Updated ${id}`);
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      faults.push(
        `${id}: ${code === 'unauthenticated' ? 'it has not loaded the new token' : message}`,
      );
    }
  }
  if (faults.length === 0) return;
  const message = `The old admin token may still work on these managers:\n  ${faults.join('\n  ')}`;
  const hint = `The new token is in ${managerFile}. A manager fetches it within an hour of reaching another. To be sure, remove the cause and run this command again.`;
  throw new SkeinError('unavailable', message, { hint });
}
