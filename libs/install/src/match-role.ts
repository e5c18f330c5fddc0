// Gives this host the files and services of its role, renews a manager's certificate, and follows a new address.

import type { ManagerList } from '@skein/contracts';
import { followAddress, type Link } from './address-change';
import { setupByHand } from './by-hand';
import type { ManagerSecrets } from './cluster-keys';
import { ensureHost, readSetup, refreshHost, writeHost } from './ensure-host';
import { certifiedAs, type HostDescription } from './host-description';
import type { HostSetup } from './host-files';
import { thisMachine } from './machine';
import { certified, managerCertificate } from './manager-certificate';
import { renewed } from './renewal';
import { describedBy } from './role-change';
import { secretsDue, withAccessDue, type RotationNeeds } from './rotation';
import { ensureUnits, stopUnwanted, unitsOf } from './units';
import { deleteManagerData, readUnfinished, unfinishedPath } from './wipe';

/** What a manager needs besides its files and units. */
export interface ManagerNeeds extends RotationNeeds {
  homeFolder(): string;
  /** For a host that follows a new address. */
  findLinks(): Link[];
  findNatsServer(): string | undefined;
  /** Whether nats-server accepts `ping_max` for routes. Undefined if it does not tell. */
  findRoutePings(): Promise<boolean | undefined>;
  demandManagerPrograms(): void;
  demandFreePorts(host: HostDescription): void;
  untilReady(): Promise<void>;
}

export async function matchRole(
  saved: Omit<ManagerList, 'revision'>,
  needs: ManagerNeeds,
  machine = thisMachine,
): Promise<void> {
  const list = saved.managers;
  const known = readSetup(machine.root);
  if (readUnfinished(machine.root) !== undefined) return;
  // An `init` that was killed after its last file has left it, with a copy of the secrets.
  if (known !== undefined) machine.remove(unfinishedPath);
  const before = known ?? (list.length === 0 ? undefined : setupByHand(list, machine.root));
  if (before === undefined) return;
  const own = list.find(({ id }) => id === before.host.hostId);
  const host = await withRoutePings(describedBy(before.host, list), needs);
  const { access } = before;
  if (host.role === 'worker') {
    // The agent of an adopted host follows the list itself, so it need not restart.
    if (own === undefined && known === undefined) return writeHost({ host, access }, machine);
    if (own === undefined) {
      const moved = { host: followAddress(host, needs.findLinks()), access };
      // A new address must not wait for a gateway.
      await refreshHost(moved, machine);
      const fresh = await withAccessDue(moved, saved, needs);
      return fresh && refreshHost(fresh, machine);
    }
    await ensureHost({ host, access }, machine);
    return deleteManagerData(machine);
  }
  const mayFetch = own?.publicKey !== undefined;
  if (before.manager !== undefined) {
    const { manager } = before;
    const secrets = await secretsDue(before, manager.secrets, saved, needs);
    // Without a name, other hosts might not find it at a new address.
    const placed = host.dnsName === undefined ? host : followAddress(host, needs.findLinks());
    const wanted = { host: placed, access, manager: { ...manager, secrets } };
    const setup = await renewed(await certified(wanted, Date.now()), Date.now());
    // A host is marked down unless the cluster hears that its agent stops. At a new address, the agent can't be heard anyway.
    const untilHeard = async (): Promise<void> => {
      if (placed.address === host.address) await needs.untilReady().catch(() => undefined);
    };
    const getsNewUnits =
      own?.state === 'joining' || String(unitsOf(host)) !== String(unitsOf(before.host));
    if (!getsNewUnits) return refreshHost(setup, machine, untilHeard);
    await ensureHost(setup, machine);
    return needs.untilReady();
  }
  // A manager that was set up by hand waits for its turn.
  if (!mayFetch) return;
  needs.demandManagerPrograms();
  const secrets = await needs.fetchSecrets(before, list);
  if (before.host.role === 'worker') {
    // A boot starts the services of an unfinished promotion.
    await stopUnwanted(before.host, machine);
    needs.demandFreePorts(host);
    // Data of an earlier time as a manager would bring back an outdated member.
    deleteManagerData(machine);
  }
  await becomeManager({ host, access }, secrets, needs, machine);
}

/** At each upkeep, since nats-server may have been replaced. A single manager has no routes. */
async function withRoutePings(
  described: HostDescription,
  needs: ManagerNeeds,
): Promise<HostDescription> {
  const { hasRoutePings: before, ...host } = described;
  if (host.role === 'worker' || host.managers.length < 2) return host;
  return ((await needs.findRoutePings()) ?? before) ? { ...host, hasRoutePings: true } : host;
}

export async function becomeManager(
  { host, access }: HostSetup,
  secrets: ManagerSecrets,
  needs: ManagerNeeds,
  machine = thisMachine,
): Promise<void> {
  const certificate = await managerCertificate(secrets, access.ca, certifiedAs(host), Date.now());
  await ensureUnits(needs.homeFolder(), needs.findNatsServer(), machine);
  const setup = await renewed({ host, access, manager: { secrets, certificate } }, Date.now());
  await ensureHost(setup, machine);
  await needs.untilReady();
}
