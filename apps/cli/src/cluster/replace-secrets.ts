// skein cluster rotate-secrets --all: replaces the certificate authority, the keys of NATS, the gossip key and the admin token.

import { counted } from '@skein/cli-output';
import type { Rollout } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import {
  changeSecrets,
  generationOf,
  readManagerSetup,
  replaceSecrets,
  withStages,
} from '@skein/install';
import { NotYet, poll, within } from '../client/poll';
import { managerFile, managerGateway } from '../client/address';
import { Api } from '../client/api';
import { invalidField } from '../framework/invalid-field';
import type { Steps } from '../output/steps';

/** How long to wait for one manager, or for all workers together. An upkeep that has failed is repeated every ten seconds. */
const limitMs = 120_000;
const pollMs = 500;
const hostsShown = 10;

/** The token and the certificate change while the command runs. */
const gateway = (): Api => new Api(managerGateway(), 1);

/** `without`: workers that are not waited for. */
export async function replaceAllSecrets(steps: Steps, without: readonly string[]): Promise<void> {
  const { hostId } = readManagerSetup().host;
  const { managers, rollout } = await gateway().get('/v1/managers');
  const others = managers.map(({ id }) => id).filter((id) => id !== hostId);
  await demandAllHosts(managers, without);
  // Joining is ended before the new secrets exist and again afterwards, because an attacker may join while the old ones still work.
  let revoked = await endJoining(steps);
  await replaceSecrets([hostId, ...others], rollout, {
    readSecrets: () => readManagerSetup().manager.secrets,
    async plan() {
      await changeSecrets(({ manager, access }) => withStages(manager.secrets, access, Date.now()));
    },
    announce: (next) => retryAnyError(() => gateway().post('/v1/managers:roll-out', next)),
    untilLoaded: (announced) =>
      steps.out.progress(
        `waiting for ${announced.waiting[0] ?? 'all hosts'}`,
        retryAnyError(() => demandLoaded(announced, without)),
      ),
    done: (text) => steps.done(text),
  });
  revoked += await endJoining(steps);
  if (revoked > 0) steps.done(`Revoked ${counted(revoked, 'join token')}`);
  for (const id of without)
    steps.warn(`${id} is locked out until you run 'skein join TOKEN' there, with a new token`);
  const result = {
    generation: generationOf(readManagerSetup()),
    revoked,
    warnings: steps.warnings,
  };
  steps.out.show(result, () => [
    '',
    `All secrets are replaced. The new admin token is in ${managerFile}.`,
    'Older backups have the old keys, so take a new one: skein cluster backup FILE',
    'Other machines need the new certificate: skein context export NAME --role ROLE',
  ]);
}

async function demandAllHosts(
  managers: readonly { readonly id: string; readonly state: string }[],
  without: readonly string[],
): Promise<void> {
  const hosts = await gateway().list('/v1/hosts', 'hosts');
  const isManager = (id: string): boolean => managers.some((each) => each.id === id);
  for (const id of without) {
    if (isManager(id)) throw invalidField('without', `${id} is a manager; demote or remove it`);
    if (!hosts.some((each) => each.id === id))
      throw invalidField('without', `no host has the id ${id}`);
  }
  const changing = managers.find(({ state }) => state !== 'active');
  if (changing !== undefined)
    throw new SkeinError('change_in_progress', `${changing.id} is being promoted or demoted`);
  const down = hosts.filter(({ id, state }) => state !== 'up' && !without.includes(id));
  if (down.length === 0) return;
  const ids = down.map(({ id }) => id);
  const leaveOut = `, or leave them out with --without ${[...without, ...ids].join(',')}`;
  const hint = `Start them, or remove each with 'skein host remove HOST'${ids.some(isManager) ? '' : leaveOut}.`;
  const message = `These hosts are down, and would be locked out: ${ids.join(', ')}`;
  throw new SkeinError('host_not_up', message, { hint });
}

async function demandLoaded(
  { generation, waiting: [nextManager] }: Rollout,
  without: readonly string[],
): Promise<void> {
  const { rollout } = await gateway().get('/v1/managers');
  if (rollout?.generation !== generation) throw new Error('Another command has taken over');
  const behind = rollout.behind.filter(
    ({ id }) => id === (nextManager ?? id) && !without.includes(id),
  );
  if (behind.length > 0) {
    const lines = behind
      .slice(0, hostsShown)
      .map(({ id, fault = 'its upkeep has not answered' }) => `\n  ${id}: ${fault}`);
    throw new Error(`Still waiting for ${counted(behind.length, 'host')}:${lines.join('')}`);
  }
  // The next manager may restart only when the store keeps its quorum without it.
  const { members, store } = await gateway().get('/v1/cluster');
  const unwell = members.find(({ healthy }) => !healthy);
  if (store === undefined && unwell !== undefined)
    throw new Error(`The store on ${unwell.id} does not answer`);
}

/** Repeats after any error: while a gateway restarts, it may also refuse the token or have another certificate. */
async function retryAnyError(work: () => Promise<unknown>): Promise<void> {
  await poll(within(limitMs, pollMs), async () => {
    try {
      return await work();
    } catch (thrown) {
      const hint =
        "The old secrets may still work. Remove the cause and run this command again, or leave a worker out with --without. On a host, see: journalctl -u 'skein*'";
      const { message } = thrown as Error;
      return new NotYet(new SkeinError('deadline_exceeded', message, { hint }));
    }
  });
}

/** Revokes the join tokens and returns their number. Removes hosts that have joined but never registered: they could fetch the new secrets. */
export async function endJoining(
  steps: Pick<Steps, 'done'>,
  api: Pick<Api, 'get' | 'list' | 'delete'> = gateway(),
): Promise<number> {
  const tokens = await api.list('/v1/join-tokens', 'tokens');
  const usable = tokens.filter(({ state }) => state === 'usable');
  for (const { id } of usable) await api.delete('/v1/join-tokens/{token}', { token: id });
  for (;;) {
    const { unregistered = [] } = await api.get('/v1/hosts', { limit: 1 });
    if (unregistered.length === 0) return usable.length;
    for (const { id } of unregistered) {
      await api.delete('/v1/hosts/{host}', { host: id });
      steps.done(`Removed ${id}, which had joined but never registered`);
    }
  }
}
