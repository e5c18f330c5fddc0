// Gives this host the files and services of its role, and renews its certificate.

import { rmSync } from 'node:fs';
import type { ManagerEntry } from '@skein/contracts';
import {
  certifiedAs,
  describedBy,
  ensureHost,
  ensureUnits,
  managerCertificate,
  planUnits,
  readSetup,
  renewed,
  setupByHand,
  systemctl,
  writeHost,
  type HostSetup,
  type ManagerSecrets,
} from '@skein/install';
import { homeFolder } from '@skein/machine';
import { managerGateway } from '../client/address';
import { Api } from '../client/api';
import { demandFreePorts } from '../setup/machine-checks';
import { demandManagerPrograms, findNatsServer, findRoutePings } from '../setup/manager-programs';
import { untilAnswered } from '../setup/until-answered';
import { managerFolders } from '../setup/wipe';
import { fetchSecrets } from './fetch-secrets';

export async function matchRole(list: readonly ManagerEntry[]): Promise<void> {
  const known = readSetup();
  const before = known ?? (list.length === 0 ? undefined : setupByHand(list));
  if (before === undefined) return;
  const own = list.find(({ id }) => id === before.host.hostId);
  const host = await withRoutePings(describedBy(before.host, list));
  const { access } = before;
  if (host.role === 'worker') {
    // The agent follows the list itself, so it need not restart.
    if (own === undefined) return void writeHost({ host, access });
    await ensureHost({ host, access });
    return deleteManagerData();
  }
  const mayFetch = own?.publicKey !== undefined;
  if (before.manager !== undefined) {
    const { manager } = before;
    const newest = mayFetch ? await fetchSecrets(before, list).catch(() => undefined) : undefined;
    const isNewer =
      newest !== undefined && (newest.generation ?? 0) > (manager.secrets.generation ?? 0);
    const secrets = isNewer ? newest : manager.secrets;
    const setup = await renewed({ host, access, manager: { ...manager, secrets } }, Date.now());
    return own?.state === 'joining' ? startManager(setup) : refresh(setup);
  }
  // A manager that was set up by hand waits for its turn.
  if (!mayFetch) return;
  demandManagerPrograms();
  const secrets = await fetchSecrets(before, list);
  if (before.host.role === 'worker') {
    demandFreePorts(host.address, host.ports, true);
    // Data of an earlier time as a manager would bring back an outdated member.
    deleteManagerData();
  }
  await becomeManager({ host, access }, secrets);
}

/** At each upkeep, since nats-server may have been replaced. A single manager has no routes. */
async function withRoutePings(described: HostSetup['host']): Promise<HostSetup['host']> {
  const { hasRoutePings: before, ...host } = described;
  if (host.role === 'worker' || host.managers.length < 2) return host;
  return ((await findRoutePings()) ?? before) ? { ...host, hasRoutePings: true } : host;
}

export async function becomeManager({ host, access }: HostSetup, secrets: ManagerSecrets) {
  const certificate = await managerCertificate(secrets, access.ca, certifiedAs(host), Date.now());
  await ensureUnits(homeFolder(), findNatsServer());
  await startManager(
    await renewed({ host, access, manager: { secrets, certificate } }, Date.now()),
  );
}

async function startManager(setup: HostSetup): Promise<void> {
  await ensureHost(setup);
  await untilReady();
}

/** Starts nothing: an operator may have stopped a service on purpose. */
export async function refresh(setup: HostSetup): Promise<void> {
  const commands = planUnits(setup.host, writeHost(setup)).filter(([verb]) => verb !== 'start');
  for (const command of commands) await systemctl(...command);
}

/** The gateway is ready when it reaches the leader through NATS. */
export async function untilReady(): Promise<void> {
  const api = new Api(managerGateway(), 1);
  await untilAnswered(() => api.get('/readyz'));
}

function deleteManagerData(): void {
  for (const folder of managerFolders) rmSync(folder, { recursive: true, force: true });
}
