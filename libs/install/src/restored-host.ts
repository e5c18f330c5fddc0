// The first manager of a cluster that `skein init --restore` brings back on a bare machine.

import { keys, type ManagerEntry, type ManagerList, type Operation } from '@skein/contracts';
import { certifiedAs, entryOf, ownEntryOf, type HostDescription } from './host-description';
import type { HostSetup } from './host-files';
import { managerCertificate } from './manager-certificate';
import { joinTokenOf } from './manager-files';
import { movedTo, type Move } from './move-host';
import type { BackupKeys } from './recovery-key';
import { renewed } from './renewal';
import { isInterrupted } from './rollout';

type Write = Extract<Operation, { type: 'put' | 'delete' }>;

export type RestoredPlace = Move &
  Pick<HostDescription, 'hostId' | 'address' | 'ports' | 'tunnelPort' | 'restoredFrom'>;

/**
 * Returns the manager's set-up, and the writes that make the restored store accept it. `list` has the managers in the backup. The other
 * managers stay in that list, so that one which returns follows the restored store.
 */
export async function restoredHost(
  { host: writer, ...backup }: BackupKeys,
  { managers: list, rollout: before, removed }: Omit<ManagerList, 'revision'>,
  { hostId, address, ports, tunnelPort, restoredFrom, ...move }: RestoredPlace,
  nowMs: number,
): Promise<{ readonly setup: HostSetup; readonly writes: Write[] }> {
  // Invariant (P13): the last stage of a replacement refuses the old secrets. The hosts have probably reached it since.
  const secrets = backup.secrets.upcoming?.at(-1) ?? backup.secrets;
  const { access = backup.access, generation = 0 } = secrets;
  // An interrupted replacement stays unfinished, since a manager that returns may still accept the old secrets.
  const isFinished = !isInterrupted(backup.secrets, before);
  const rollout = before || !isFinished ? { generation, waiting: [], isFinished } : undefined;
  const others = list.filter(({ id }) => id !== hostId);
  const routed = others.filter(({ state }) => state !== 'joining');
  const { isBehindNat: _, isVoter: __, hasRoutePings: ___, link: ____, ...ofCluster } = writer;
  // Only the list has the layout: the gateway that wrote the backup does not know it.
  const layout = list.find(({ state }) => state === 'active')?.layout;
  const host = movedTo(
    {
      ...ofCluster,
      hostId,
      address,
      ports,
      tunnelPort,
      restoredFrom,
      ...(layout && { layout }),
      voters: [hostId],
      managers: [{ id: hostId, address }, ...routed.map(entryOf)],
    },
    { ...move, dnsName: move.dnsName ?? false },
  );
  const certificate = await managerCertificate(secrets, access.ca, certifiedAs(host), nowMs);
  const own: ManagerEntry = { ...ownEntryOf(host), state: 'active', layout: host.layout };
  const value = JSON.stringify({ managers: [own, ...others], rollout, removed });
  const token = joinTokenOf(secrets.keys.joinToken.secret, hostId).configured;
  return {
    // The backup may be of an earlier release, whose services had other permissions.
    setup: await renewed({ host, access, manager: { secrets, certificate } }, nowMs),
    writes: [
      { type: 'put', key: keys.managers, value },
      // The new agent joins with this token, which a lost manager with the same id may have used up.
      { type: 'delete', key: keys.joinToken(token.id) },
    ],
  };
}
